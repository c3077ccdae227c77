#include "bench/engines/peer_options.h"

#include <link.h>

#include <bit>
#include <filesystem>

#include "base/byte_size.h"
#include "base/cli/flags.h"
#include "base/env.h"
#include "base/format.h"
#include "bench/measure/format.h"
#include "bench/workloads/workload_file.h"

namespace strata::bench {
namespace {

// Each engine's documentation advises these.
PeerOptions TunedPeer(const std::string& engine, uint64_t cache_bytes,
                      const StoreOptions& options) {
  return {.tuned = true,
          .cache_bytes = cache_bytes,
          .compression = engine == "rocksdb" ? "lz4" : "snappy",
          .bloom_bits = 10,
          .write_buffer_bytes = 64 << 20,
          .write_map = !options.sync,
          .read_ahead = !options.exceeds_memory,
          .mmap_bytes = options.exceeds_memory ? 0 : cache_bytes,
          .checkpoint_bytes = 64 << 20,
          .without_rowid = "small"};
}

// An engine would silently replace a value outside its range, and the report
// would then be wrong.
void AddBounded(line::Flags* flags, const std::string& name, uint64_t* target,
                uint64_t low, uint64_t high) {
  flags->AddCustom(name, "", "", [=](const std::string& text) {
    const bool size = name.ends_with("-size");
    ASSIGN_OR_RETURN(*target, size ? ParseByteSize(text) : ParseCount(text));
    if (name.ends_with("page-size") && !std::has_single_bit(*target)) {
      return InvalidArgumentError("expected a power of two, such as 16KiB");
    }
    if (*target >= low && *target <= high) return Status::Ok();
    const auto shown = [size](uint64_t bound) {
      return size ? FormatBytes(bound) : std::to_string(bound);
    };
    return InvalidArgumentError(
        Format("must be from {} to {}", shown(low), shown(high)));
  });
}

// "tuning" and "cache-size" choose the base that the others change.
struct PeerBase {
  std::string tuning = "documented";
  uint64_t cache_bytes = 0;
};

line::Flags PeerFlags(const std::string& engine, PeerBase* base,
                      PeerOptions* peer) {
  constexpr uint64_t kKiB = 1 << 10, kMiB = 1 << 20, kGiB = 1 << 30;
  line::Flags flags;
  const std::string own = engine + ".";
  flags.AddChoice("tuning", &base->tuning, {"documented", "default"}, "");
  if (engine == "lmdb") {
    flags.Add(own + "write-map", &peer->write_map, "");
    flags.Add(own + "read-ahead", &peer->read_ahead, "");
    return flags;
  }
  AddBounded(&flags, "cache-size", &base->cache_bytes, 64 * kKiB, 1024 * kGiB);
  AddBounded(&flags, own + "cache-size", &peer->cache_bytes, 64 * kKiB,
             1024 * kGiB);
  if (engine == "sqlite") {
    AddBounded(&flags, own + "mmap-size", &peer->mmap_bytes, 0, 2 * kGiB);
    AddBounded(&flags, own + "page-size", &peer->page_bytes, 512, 64 * kKiB);
    AddBounded(&flags, own + "checkpoint-size", &peer->checkpoint_bytes,
               64 * kKiB, 64 * kGiB);
    flags.AddChoice(own + "without-rowid", &peer->without_rowid,
                    {"never", "small", "always"}, "");
    return flags;
  }
  AddBounded(&flags, own + "bloom-bits", &peer->bloom_bits, 0, 64);
  AddBounded(&flags, own + "write-buffer-size", &peer->write_buffer_bytes,
             64 * kKiB, kGiB);
  AddBounded(&flags, own + "block-size", &peer->block_bytes, kKiB, 4 * kMiB);
  AddBounded(&flags, own + "file-size", &peer->file_bytes, kMiB, kGiB);
  std::vector<std::string> compressions = {"none", "snappy"};
  if (engine == "rocksdb") {
    compressions.insert(compressions.end(), {"lz4", "zstd"});
    flags.AddChoice(own + "compaction", &peer->compaction,
                    {"level", "universal"}, "");
    AddBounded(&flags, own + "background-jobs", &peer->background_jobs, 1, 256);
  }
  flags.AddChoice(own + "compression", &peer->compression, compressions, "");
  return flags;
}

Status SetPeerOptions(const std::string& engine,
                      const std::vector<Setting>& tuning, PeerBase* base,
                      PeerOptions* peer) {
  line::Flags flags = PeerFlags(engine, base, peer);
  for (const auto& [name, value] : tuning) {
    line::Flag* const flag = flags.Find(name);
    if (flag == nullptr) continue;
    RETURN_IF_ERROR(flag->SetAsPflag(value).WithContext(
        std::string(name).append("=").append(value)));
  }
  return Status::Ok();
}

}  // namespace

std::vector<std::string> PeerOptionNames(const std::string& engine) {
  PeerBase base;
  PeerOptions peer;
  return PeerFlags(engine, &base, &peer).Names();
}

Status CheckPeerOption(const std::string& engine, const Setting& option) {
  PeerBase base;
  PeerOptions peer;
  return SetPeerOptions(engine, {option}, &base, &peer);
}

PeerOptions PeerOptionsOf(const std::string& engine,
                          const StoreOptions& options) {
  PeerBase base;
  PeerOptions peer;
  CHECK(SetPeerOptions(engine, options.tuning, &base, &peer).ok());
  peer = {.cache_bytes = base.cache_bytes};
  if (options.tuned_cache_bytes.has_value() && base.tuning == "documented") {
    peer = TunedPeer(
        engine,
        base.cache_bytes != 0 ? base.cache_bytes : *options.tuned_cache_bytes,
        options);
  }
  CHECK(SetPeerOptions(engine, options.tuning, &base, &peer).ok());
  return peer;
}

std::string DescribeAssertions(bool enabled) {
  return enabled ? ", built with assertions, which slow it down"
                 : ", built without assertions";
}

std::string DescribeAssertions(const std::string& library,
                               const std::string& evidence) {
  std::vector<std::filesystem::path> loaded;
  dl_iterate_phdr(
      [](dl_phdr_info* info, size_t, void* paths) {
        static_cast<decltype(loaded)*>(paths)->emplace_back(info->dlpi_name);
        return 0;
      },
      &loaded);
  for (const std::filesystem::path& path : loaded) {
    if (!path.filename().string().starts_with(library)) continue;
    const auto bytes = ReadFile(Env::Posix(), path, 256 << 20);
    if (bytes.ok()) return DescribeAssertions(bytes->contains(evidence));
  }
  return ", perhaps built with assertions";
}

}  // namespace strata::bench
