#include "bench/engines/engines.h"

#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

#include "base/env.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/strata_store.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"
#include "strata/version.h"

namespace strata::bench {
namespace {

BackendKind BackendOf(const std::string& engine) {
  if (engine == "strata-leveldb") return BackendKind::kLevelDb;
  return engine == "strata-mem" ? BackendKind::kMem : BackendKind::kBtree;
}

bool IsCompressed(const std::string& engine) {
  return engine == "strata-zstd" || engine == "strata-ordered";
}

class EmbeddedSession : public TargetSession {
 public:
  EmbeddedSession(Store* store, std::unique_ptr<StoreReader> reader,
                  const std::atomic<bool>* disk_full)
      : store_(store), reader_(std::move(reader)), disk_full_(disk_full) {}

  void Start(Call* call) override { call->Done(Execute(call)); }

 private:
  Status Execute(Call* call) {
    if (call->kind == Call::Kind::kWrite) {
      if (!*disk_full_) return store_->Write(call->changes);
      return ResourceExhaustedError(
          Format("less than {} is left in --dir; free some space, or use a "
                 "shorter --duration",
                 FormatBytes(kReservedBytes)));
    }
    if (call->kind == Call::Kind::kScan) {
      return reader_->Scan(
          call->key, call->reverse, call->limit,
          [call](std::string_view key, std::string_view value) {
            call->Row(key, value);
          });
    }
    ASSIGN_OR_RETURN(const auto value, reader_->Get(call->key));
    if (value.has_value()) call->Row(call->key, *value);
    return Status::Ok();
  }

  Store* const store_;
  const std::unique_ptr<StoreReader> reader_;
  const std::atomic<bool>* const disk_full_;
};

class StoreTarget : public Target {
 public:
  StoreTarget(std::string engine, StoreOptions options, const Monitor* monitor)
      : engine_(std::move(engine)),
        options_(std::move(options)),
        monitor_(monitor) {
    malloc_trim(0);
    baseline_ = ReadProcessStat();
  }

  StatusOr<std::unique_ptr<TargetSession>> NewSession() override {
    ASSIGN_OR_RETURN(auto reader, store_->NewReader());
    return std::make_unique<EmbeddedSession>(store_.get(), std::move(reader),
                                             &disk_full_);
  }

  Usage ReadUsage() override {
    const auto free = Env::Posix()->FreeBytes(options_.directory);
    if (free.ok() && *free < kReservedBytes) disk_full_ = true;
    const ProcessStat now = ReadProcessStat();
    const auto above = [](uint64_t bytes, uint64_t baseline) {
      return bytes - std::min(bytes, baseline);
    };
    Usage usage{
        .cpu_seconds = now.cpu_seconds,
        .settle_seconds = Seconds(settling_),
        .memory_bytes = above(now.rss_anon_bytes, baseline_.rss_anon_bytes),
        .mapped_bytes = above(now.rss_file_bytes, baseline_.rss_file_bytes),
        .disk_bytes = AllocatedBytes(options_.directory)};
    // Syncing the file system would disturb the measurement, so this count
    // omits cached writes until Settle has synced them.
    const WrittenBytes written =
        CountWrittenBytes(options_.directory, /*sync=*/false);
    // Linux counts none on tmpfs, or without I/O accounting.
    if (written.bytes > 0) usage.written_bytes = written.bytes;
    usage.written_by_device = written.of_device;
    return usage;
  }

  // Opens the store, after closing it if it is open. That is the one way to
  // flush that all engines have. An LSM tree then resumes its compactions.
  Status Settle() override {
    const Clock::time_point start = Clock::now();
    store_.reset();
    malloc_trim(0);
    RETURN_IF_ERROR(SyncFiles(options_.directory, /*evict=*/false));
    ASSIGN_OR_RETURN(store_, OpenStore(engine_, options_));
    settling_ += Clock::now() - start;
    ASSIGN_OR_RETURN(const Duration busy,
                     AwaitQuiet(options_.directory, *monitor_));
    settling_ += busy;
    SyncFileSystem(options_.directory);
    return Status::Ok();
  }

  bool loaded() const override { return options_.loaded; }

  Status DropCaches() override {
    store_.reset();
    RETURN_IF_ERROR(SyncFiles(options_.directory, /*evict=*/true));
    ASSIGN_OR_RETURN(store_, OpenStore(engine_, options_));
    return Status::Ok();
  }

  Status Close() override {
    store_.reset();
    if (options_.keep) return SyncFiles(options_.directory, /*evict=*/false);
    return Env::Posix()->RemoveAll(options_.directory);
  }

 private:
  const std::string engine_;
  const StoreOptions options_;
  const Monitor* const monitor_;
  ProcessStat baseline_;
  Duration settling_ = {};
  std::unique_ptr<Store> store_;
  std::atomic<bool> disk_full_ = false;
};

}  // namespace

std::vector<std::string> StoreNames() {
  return {"strata",         "strata-leveldb", "strata-mem", "strata-zstd",
          "strata-ordered", "leveldb",        "rocksdb",    "rocksdb-history",
          "lmdb",           "sqlite"};
}

std::vector<std::string> OptionNames(const std::string& engine) {
  if (engine == "rocksdb-history") return PeerOptionNames("rocksdb");
  if (!engine.starts_with("strata")) return PeerOptionNames(engine);
  return StrataOptionNames(BackendOf(engine));
}

StoreOptions OwnOptions(const std::string& engine, StoreOptions options) {
  const std::vector<std::string> names = OptionNames(engine);
  std::erase_if(options.tuning, [&names](const Setting& option) {
    return std::ranges::count(names, option.name) == 0;
  });
  const std::string copies = "index-value-bytes";
  if (engine == "strata-ordered" &&
      std::ranges::count(options.tuning, copies, &Setting::name) == 0) {
    options.tuning.push_back({copies, "16000"});
  }
  return options;
}

std::vector<std::string> AllOptionNames() {
  std::vector<std::string> all;
  for (const std::string& engine : StoreNames()) {
    for (const std::string& name : OptionNames(engine)) {
      if (std::ranges::count(all, name) == 0) all.push_back(name);
    }
  }
  return all;
}

Status CheckOption(const Setting& option) {
  for (const std::string& engine : StoreNames()) {
    if (std::ranges::count(OptionNames(engine), option.name) == 0) continue;
    return engine.starts_with("strata") ? CheckStrataOption(option)
                                        : CheckPeerOption(engine, option);
  }
  return InvalidArgumentError(Format("unknown option {}; choose from {}",
                                     Quoted(option.name),
                                     Join(AllOptionNames(), ", ")));
}

StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& engine,
                                           const StoreOptions& options) {
  if (engine.starts_with("strata")) {
    StoreOptions own = OwnOptions(engine, options);
    own.zstd = IsCompressed(engine);
    return OpenStrataDb(BackendOf(engine), own);
  }
  std::error_code ignored;  // the engine reports it
  std::filesystem::create_directories(options.directory, ignored);
  if (engine == "leveldb") return OpenLevelDb(options);
  if (engine == "rocksdb") return OpenRocksDb(options);
  if (engine == "rocksdb-history") return OpenRocksDbWithHistory(options);
  if (engine == "lmdb") return OpenLmdb(options);
  CHECK_EQ(engine, "sqlite");
  return OpenSqlite(options);
}

std::string DescribeStore(const std::string& engine,
                          const StoreOptions& options) {
  if (engine == "leveldb") return DescribeLevelDb(options);
  if (engine == "rocksdb") return DescribeRocksDb(options);
  if (engine == "rocksdb-history") {
    return Format("{}, keeps history by user-defined timestamps",
                  DescribeRocksDb(options));
  }
  if (engine == "lmdb") return DescribeLmdb(options);
  if (engine == "sqlite") return DescribeSqlite(options);
  const bool zstd = IsCompressed(engine);
  const size_t dash = engine.find('-');
  std::string text = Format(
      "Strata {}, {} backend, durability {}, keeps history{}", strata::kVersion,
      zstd || dash == std::string::npos ? "btree" : engine.substr(dash + 1),
      options.sync ? "kEachWrite" : "kNone", zstd ? ", zstd compression" : "");
  const StoreOptions own = OwnOptions(engine, options);
  for (const Setting& option : own.tuning) {
    text += Format(", {}={}", option.name, option.value);
  }
  return Format("{}, built with assertions, as always", text);
}

Status SyncFiles(const std::string& directory, bool evict) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(directory, error), end;
       at != end; at.increment(error)) {
    if (!at->is_regular_file(error)) continue;
    ASSIGN_OR_RETURN(const auto file,
                     Env::Posix()->Open(at->path(), OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Sync());
    if (evict) file->DropCache(0);
  }
  return Status::Ok();
}

// Once there have been writes, it takes a longer pause, because a compaction
// may be in a sync.
StatusOr<Duration> AwaitQuiet(const std::string& directory,
                              const Monitor& monitor) {
  using std::chrono::milliseconds;
  constexpr uint64_t kNoiseBytes = 64 << 10;  // such as an engine's info log
  Duration pause =
      milliseconds(AllocatedBytes(directory) < (4 << 20) ? 5 : 100);
  uint64_t written = ReadProcessStat().written_bytes;
  const Clock::time_point start = Clock::now();
  Clock::time_point last_write = start;
  while (Clock::now() - last_write < pause) {
    if (last_write - start >= kLongestSettling) return kLongestSettling;
    std::this_thread::sleep_for(std::min<Duration>(pause, milliseconds(20)));
    RETURN_IF_ERROR(monitor.CheckInterrupt());
    const uint64_t now_written = ReadProcessStat().written_bytes;
    if (now_written <= written + kNoiseBytes) continue;
    written = now_written;
    last_write = Clock::now();
    pause = std::chrono::seconds(1);
  }
  return Duration(last_write - start);
}

TargetSpec EmbeddedTarget(const std::string& engine,
                          const StoreOptions& options, const Monitor* monitor) {
  const auto open = [engine, options,
                     monitor]() -> StatusOr<std::unique_ptr<Target>> {
    auto target = std::make_unique<StoreTarget>(engine, options, monitor);
    RETURN_IF_ERROR(target->Settle());
    return target;
  };
  return {.name = engine,
          .settings = DescribeStore(engine, options),
          .open = open,
          .in_child = true};
}

}  // namespace strata::bench
