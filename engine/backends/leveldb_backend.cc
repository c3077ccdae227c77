#include "engine/backends/leveldb_backend.h"

#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/iterator.h>
#include <leveldb/options.h>
#include <leveldb/table.h>
#include <leveldb/write_batch.h>

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <deque>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/host/fault_domain.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "engine/backends/leveldb_env.h"
#include "engine/btree/image.h"

namespace strata::engine {
namespace {

constexpr uint32_t kSnapshotPageSize = 4096;
// The backend's own rows. No table uses their prefix.
constexpr std::string_view kFormatKey("\0format", 7);
constexpr std::string_view kFormat = "strata leveldb 1";
constexpr std::string_view kLiveKey("\0live", 5);

char PrefixOf(Table table) {
  return static_cast<char>(static_cast<int>(table) + 1);
}

std::string FullKey(Table table, std::string_view key) {
  std::string full;
  full.reserve(key.size() + 1);
  full += PrefixOf(table);
  return full.append(key);
}

leveldb::Slice SliceOf(std::string_view bytes) {
  return leveldb::Slice(bytes.data(), bytes.size());
}
std::string_view ViewOf(const leveldb::Slice& slice) {
  return std::string_view(slice.data(), slice.size());
}

// Forwards LevelDB's info log to our logger, at debug level.
class InfoLog : public leveldb::Logger {
 public:
  explicit InfoLog(strata::Logger* logger) : logger_(logger) {}

  void Logv(const char* format, std::va_list arguments) override {
    if (!logger_->Enabled(LogLevel::kDebug)) return;
    char line[512];
    std::vsnprintf(line, sizeof line, format, arguments);
    logger_->Debug("leveldb", {{"line", line}});
  }

 private:
  strata::Logger* const logger_;
};

// The database and its dependencies, in construction order.
struct Database {
  Database(Env* base, const std::string& directory,
           const LeveldbOptions& options, Logger* logger)
      : env(base, directory, options),
        info_log(logger),
        cache(leveldb::NewLRUCache(options.block_cache_bytes)) {}
  ~Database() {
    // LevelDB is not exception-safe, and its destructors assert that nothing
    // has leaked. In a broken domain, a CHECK stops only this thread.
    CHECK(!FaultDomain::CurrentIsBroken());
    // Otherwise LevelDB's destructor would wait forever for scheduled work.
    env.RunDue();
  }

  LeveldbEnv env;
  InfoLog info_log;
  std::unique_ptr<leveldb::Cache> cache;
  std::unique_ptr<leveldb::DB> db;
};

// A LevelDB snapshot, shared by a view and its forks.
class Pinned {
 public:
  Pinned(Database* database, std::shared_ptr<const void> epoch)
      : database_(database),
        epoch_(std::move(epoch)),
        snapshot_(FaultDomain::Critical(
            [&] { return database->db->GetSnapshot(); })) {}
  ~Pinned() {
    if (!FaultDomain::CurrentIsBroken())
      database_->db->ReleaseSnapshot(snapshot_);
  }
  Pinned(const Pinned&) = delete;
  Pinned& operator=(const Pinned&) = delete;

  const LeveldbEnv& env() const { return database_->env; }
  leveldb::DB* db() const { return database_->db.get(); }
  // The environment checks every block, so LevelDB need not.
  leveldb::ReadOptions read_options() const {
    leveldb::ReadOptions options;
    options.snapshot = snapshot_;
    return options;
  }

 private:
  Database* const database_;
  const std::shared_ptr<const void> epoch_;  // see LeveldbBackend::epoch_
  const leveldb::Snapshot* const snapshot_;
};

class LeveldbIterator : public View::Iterator {
 public:
  LeveldbIterator(std::shared_ptr<const Pinned> pinned, char prefix)
      : pinned_(std::move(pinned)), prefix_(prefix) {
    leveldb::ReadOptions options = pinned_->read_options();
    options.fill_cache = false;
    FaultDomain::Critical(
        [&] { rows_.reset(pinned_->db()->NewIterator(options)); });
  }

  ~LeveldbIterator() override {
    if (FaultDomain::CurrentIsBroken()) std::ignore = rows_.release();
  }

  void SeekToFirst() override { Seek({}); }
  void Seek(std::string_view key) override {
    target_.assign(1, prefix_).append(key);
    FaultDomain::Critical([&] { rows_->Seek(SliceOf(target_)); });
    Settle();
  }
  bool Valid() const override { return valid_; }
  void Next() override {
    FaultDomain::Critical([&] { rows_->Next(); });
    Settle();
  }
  std::string_view key() const override {
    return ViewOf(rows_->key()).substr(1);
  }
  std::string_view value() const override { return ViewOf(rows_->value()); }
  Status status() const override { return FromLeveldb(rows_->status()); }
  bool stays() const override { return false; }

 private:
  // Stops at a damaged block, which LevelDB would skip.
  void Settle() {
    valid_ = rows_->Valid() && rows_->key()[0] == prefix_ &&
             (!pinned_->env().damaged() || rows_->status().ok());
  }

  const std::shared_ptr<const Pinned> pinned_;
  const char prefix_;
  std::string target_;
  std::unique_ptr<leveldb::Iterator> rows_;
  bool valid_ = false;
};

class LeveldbView : public View {
 public:
  explicit LeveldbView(std::shared_ptr<const Pinned> pinned)
      : pinned_(std::move(pinned)) {}

  StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const override {
    std::string value;
    const leveldb::Status status = FaultDomain::Critical([&] {
      return pinned_->db()->Get(pinned_->read_options(),
                                SliceOf(FullKey(table, key)), &value);
    });
    if (status.IsNotFound()) return std::optional<std::string_view>();
    if (!status.ok()) return FromLeveldb(status);
    const MutexLock lock(&mutex_);
    values_.push_back(std::move(value));
    return std::optional<std::string_view>(values_.back());
  }

  std::unique_ptr<Iterator> NewIterator(Table table) const override {
    return std::make_unique<LeveldbIterator>(pinned_, PrefixOf(table));
  }

  std::shared_ptr<const View> Fork() const override {
    return std::make_shared<const LeveldbView>(pinned_);
  }

 private:
  const std::shared_ptr<const Pinned> pinned_;
  mutable Mutex mutex_;
  mutable std::deque<std::string> values_ GUARDED_BY(mutex_);  // from Get()
};

class LeveldbBackend : public Backend {
 public:
  explicit LeveldbBackend(std::unique_ptr<Database> database)
      : database_(std::move(database)) {}

  // Call once, after LevelDB has opened.
  Status Start();

  StatusOr<std::shared_ptr<const View>> NewView() override {
    const MutexLock lock(&mutex_);
    return std::make_shared<const LeveldbView>(
        std::make_shared<const Pinned>(database_.get(), epoch_));
  }
  Status Write(const Batch& batch) override;
  Status Sync() override;
  Status Check(const std::function<void(const std::string&)>& report) override;
  StatusOr<ScrubProgress> ScrubStep(
      uint64_t max_bytes,
      const std::function<void(const std::string&)>& report) override;
  Status WriteSnapshot(const View& view, const Sink& sink) override {
    return btree::WriteImage(&view, kSnapshotPageSize, sink);
  }
  StatusOr<ShrinkProgress> ShrinkStep(uint64_t max_bytes) override;
  StatusOr<ShrinkProgress> PurgeStep(uint64_t max_bytes) override;
  void EndShrink() override {
    merged_.clear();
    purge_ = Purge::kNone;
  }
  BackendSizes Sizes() const override {
    const uint64_t files = database_->env.file_bytes();
    return {.file_bytes = files,
            .in_use_bytes = std::min(live_bytes_.load(), files),
            .uncompressed_bytes = live_bytes_.load()};
  }

 private:
  // The size in bytes of each row that a batch has changed so far; nullopt for
  // an erased row.
  using Changed = std::unordered_map<std::string_view, std::optional<uint64_t>>;

  enum class Purge { kNone, kAwaitViews, kMerge };

  Status RewriteEnds(const std::string& begin, const std::string& end);
  StatusOr<std::optional<std::string>> Read(std::string_view full_key);
  StatusOr<std::optional<uint64_t>> RowBytes(std::string_view full_key,
                                             const Changed& changed);
  // Computes the values of live_bytes_ and last_key_ after the batch.
  Status Measure(const std::vector<std::string>& keys, const Batch& batch,
                 uint64_t* live, std::string* last);
  Status Apply(leveldb::WriteBatch* rows, bool sync);
  Status Broken(const leveldb::Status& status);
  Status CheckTable(const std::string& path);
  Status CheckRows(const std::function<void(const std::string&)>& report);

  const std::unique_ptr<Database> database_;
  std::atomic<uint64_t> live_bytes_{0};  // written by the writer
  Mutex mutex_;
  // Shared by the views made since the last purge began.
  std::shared_ptr<const void> epoch_ GUARDED_BY(mutex_) =
      std::make_shared<char>();

  // Used only by the writer:
  Status broken_;
  bool unsynced_ = false;
  // The last key of table "key". Revisions only grow, so a greater key is new.
  std::string last_key_;
  // The table that the scrub checked last, none at the beginning of a pass, and
  // the bytes of this pass.
  std::string scrubbed_;
  uint64_t scrubbed_bytes_ = 0;
  std::string
      merged_;  // the running shrink has merged the rows before this key
  Purge purge_ = Purge::kNone;
  std::vector<std::weak_ptr<const void>> old_epochs_;
};

// --- opening ---

Status LeveldbBackend::Start() {
  leveldb::DB* const db = database_->db.get();
  ASSIGN_OR_RETURN(const auto format, Read(kFormatKey));
  const std::unique_ptr<leveldb::Iterator> rows(
      db->NewIterator(leveldb::ReadOptions()));
  if (!format.has_value()) {
    rows->SeekToFirst();
    if (rows->Valid()) {
      return FailedPreconditionError(
          "this LevelDB database was not created by Strata");
    }
    leveldb::WriteBatch first;
    first.Put(SliceOf(kFormatKey), SliceOf(kFormat));
    return Apply(&first, /*sync=*/true);
  }
  if (*format != kFormat) {
    return FailedPreconditionError(
        Format("unsupported format \"{}\"", Printable(*format)));
  }
  ASSIGN_OR_RETURN(const auto live, Read(kLiveKey));
  if (live.has_value()) {
    if (live->size() != sizeof(uint64_t)) {
      return DataLossError("the count of live bytes is damaged");
    }
    live_bytes_ = LoadLittle64(live->data());
  }
  rows->Seek(SliceOf(std::string(1, PrefixOf(Table::kKey) + 1)));
  rows->Valid() ? rows->Prev() : rows->SeekToLast();
  if (rows->Valid() && rows->key()[0] == PrefixOf(Table::kKey)) {
    last_key_ = rows->key().ToString();
  }
  return FromLeveldb(rows->status());
}

// --- writing ---

StatusOr<std::optional<std::string>> LeveldbBackend::Read(
    std::string_view full_key) {
  std::string value;
  const leveldb::Status status = FaultDomain::Critical([&] {
    return database_->db->Get(leveldb::ReadOptions(), SliceOf(full_key),
                              &value);
  });
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return FromLeveldb(status);
  return std::optional<std::string>(std::move(value));
}

StatusOr<std::optional<uint64_t>> LeveldbBackend::RowBytes(
    std::string_view full_key, const Changed& changed) {
  const auto found = changed.find(full_key);
  if (found != changed.end()) return found->second;
  ASSIGN_OR_RETURN(const auto value, Read(full_key));
  if (!value.has_value()) return std::optional<uint64_t>();
  return std::optional<uint64_t>(full_key.size() - 1 + value->size());
}

Status LeveldbBackend::Measure(const std::vector<std::string>& keys,
                               const Batch& batch, uint64_t* live,
                               std::string* last) {
  Changed changed;
  changed.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    const Batch::Change& change = batch.changes()[i];
    std::optional<uint64_t> now;
    if (!change.erase) now = change.key.size() + change.value.size();
    if (change.table == Table::kKey && !change.erase && keys[i] > *last) {
      *last = keys[i];
    } else {
      ASSIGN_OR_RETURN(const auto before, RowBytes(keys[i], changed));
      *live -= before.value_or(0);
    }
    *live += now.value_or(0);
    changed[keys[i]] = now;
  }
  return Status::Ok();
}

Status LeveldbBackend::Write(const Batch& batch) {
  RETURN_IF_ERROR(CheckBatch(batch));
  RETURN_IF_ERROR(broken_);
  if (batch.empty()) return Status::Ok();
  std::vector<std::string> keys;
  keys.reserve(batch.changes().size());
  leveldb::WriteBatch rows;
  for (const Batch::Change& change : batch.changes()) {
    const std::string& key =
        keys.emplace_back(FullKey(change.table, change.key));
    if (change.erase) {
      rows.Delete(key);
    } else {
      rows.Put(key, SliceOf(change.value));
    }
  }
  uint64_t live = live_bytes_.load();
  std::string last = last_key_;
  RETURN_IF_ERROR(Measure(keys, batch, &live, &last));
  std::string count;
  AppendLittle64(&count, live);
  rows.Put(SliceOf(kLiveKey), count);
  RETURN_IF_ERROR(Apply(&rows, /*sync=*/false));
  live_bytes_ = live;
  last_key_ = std::move(last);
  unsynced_ = true;
  return Status::Ok();
}

Status LeveldbBackend::Sync() {
  RETURN_IF_ERROR(broken_);
  if (!unsynced_) return Status::Ok();
  leveldb::WriteBatch nothing;
  RETURN_IF_ERROR(Apply(&nothing, /*sync=*/true));
  unsynced_ = false;
  return Status::Ok();
}

Status LeveldbBackend::Apply(leveldb::WriteBatch* rows, bool sync) {
  // The log adds 7 bytes for each fragment of at most 32 KiB. Allow for at
  // least two fragments.
  const uint64_t bytes = rows->ApproximateSize();
  Status reserved = database_->env.ReserveLog(bytes + bytes / 4096 + 64);
  if (reserved.code() == Code::kResourceExhausted) return reserved;
  if (!reserved.ok()) return broken_ = reserved;
  leveldb::WriteOptions options;
  options.sync = sync;
  const leveldb::Status status = FaultDomain::Critical(
      [&] { return database_->db->Write(options, rows); });
  database_->env.RunDue();
  Status refusal = database_->env.TakeRefusal();
  if (status.ok()) return Status::Ok();
  if (refusal.code() == Code::kResourceExhausted) return refusal;
  return Broken(status);
}

Status LeveldbBackend::Broken(const leveldb::Status& status) {
  broken_ = database_->env.failure();
  if (broken_.ok()) broken_ = FromLeveldb(status);
  // LevelDB keeps its error, so only a reopen helps.
  if (IsShortage(broken_)) {
    broken_ = Status(Code::kUnavailable, broken_.message(), broken_.reason())
                  .WithHint(broken_.hint());
  }
  return broken_;
}

// Erased rows take space until LevelDB merges their files, which it does by
// itself only while more is written.
StatusOr<ShrinkProgress> LeveldbBackend::ShrinkStep(uint64_t max_bytes) {
  // LevelDB rewrites whole files, so smaller steps would repeat their work.
  constexpr uint64_t kLeastStepBytes = 8 << 20;
  // A merge on request waits for the thread that does it.
  if (database_->env.inline_work()) return Backend::ShrinkStep(max_bytes);
  RETURN_IF_ERROR(broken_);
  leveldb::ReadOptions options;
  options.fill_cache = false;
  std::unique_ptr<leveldb::Iterator> rows(database_->db->NewIterator(options));
  uint64_t bytes = 0;
  for (rows->Seek(merged_);
       rows->Valid() && bytes < std::max(max_bytes, kLeastStepBytes);
       rows->Next()) {
    bytes += rows->key().size() + rows->value().size();
  }
  RETURN_IF_ERROR(FromLeveldb(rows->status()));
  const bool done = !rows->Valid();
  const std::string from =
      std::exchange(merged_, done ? "" : rows->key().ToString());
  rows.reset();  // it pins the files
  if (purge_ == Purge::kMerge) RETURN_IF_ERROR(RewriteEnds(from, merged_));
  const leveldb::Slice begin(from);
  const leveldb::Slice end(merged_);
  database_->db->CompactRange(&begin, done ? nullptr : &end);
  RETURN_IF_ERROR(database_->env.TakeRefusal());
  broken_ = database_->env.failure();
  RETURN_IF_ERROR(broken_);
  const BackendSizes sizes = Sizes();
  return ShrinkProgress{.done = done,
                        .file_bytes = sizes.file_bytes,
                        .live_bytes = sizes.in_use_bytes};
}

// A merge keeps the erased rows that a view shows, so it waits for those views.
StatusOr<ShrinkProgress> LeveldbBackend::PurgeStep(uint64_t max_bytes) {
  if (database_->env.inline_work()) return ShrinkStep(max_bytes);
  RETURN_IF_ERROR(broken_);
  const BackendSizes sizes = Sizes();
  ShrinkProgress progress = {.file_bytes = sizes.file_bytes,
                             .live_bytes = sizes.in_use_bytes};
  if (purge_ == Purge::kNone) {
    purge_ = Purge::kAwaitViews;
    const MutexLock lock(&mutex_);
    old_epochs_.emplace_back(std::exchange(epoch_, std::make_shared<char>()));
    return progress;
  }
  if (purge_ == Purge::kAwaitViews) {
    std::erase_if(old_epochs_, [](const auto& old) { return old.expired(); });
    if (!old_epochs_.empty()) {
      progress.blocker = OldView();
      return progress;
    }
    // Merges nothing, but moves the log's rows into a table file.
    const leveldb::Slice after_all("\xff");
    database_->db->CompactRange(&after_all, &after_all);
    merged_.clear();
    purge_ = Purge::kMerge;
  }
  ASSIGN_OR_RETURN(progress, ShrinkStep(max_bytes));
  if (progress.done) EndShrink();
  return progress;
}

// LevelDB rewrites a file of its last level only if a newer file overlaps it.
// So this writes the rows at both ends of a range again. An empty `end` is
// none.
Status LeveldbBackend::RewriteEnds(const std::string& begin,
                                   const std::string& end) {
  leveldb::WriteBatch ends;
  {
    const std::unique_ptr<leveldb::Iterator> rows(
        database_->db->NewIterator({}));
    for (const std::string& key :
         {std::max(begin, std::string(1, '\0')), end}) {
      if (!key.empty()) rows->Seek(key);
      if (key.empty() || !rows->Valid()) {
        rows->SeekToLast();
      } else if (key == begin && rows->key() != key) {
        rows->Prev();  // it was erased since the last step
      }
      RETURN_IF_ERROR(FromLeveldb(rows->status()));
      if (rows->Valid()) ends.Put(rows->key(), rows->value());
    }
  }
  return Apply(&ends, /*sync=*/false);
}

// --- checking ---

Status LeveldbBackend::CheckTable(const std::string& path) {
  leveldb::RandomAccessFile* opened = nullptr;
  leveldb::Status status = database_->env.NewRandomAccessFile(path, &opened);
  if (!status.ok()) return FromLeveldb(status);
  const std::unique_ptr<leveldb::RandomAccessFile> file(opened);
  uint64_t size = 0;
  status = database_->env.GetFileSize(path, &size);
  if (!status.ok()) return FromLeveldb(status);
  leveldb::Table* made = nullptr;
  leveldb::Options options;  // without a cache: every block is read
  options.paranoid_checks = true;
  status = leveldb::Table::Open(options, file.get(), size, &made);
  if (!status.ok()) return FromLeveldb(status).WithContext(path);
  const std::unique_ptr<leveldb::Table> table(made);
  leveldb::ReadOptions read;
  read.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> rows(table->NewIterator(read));
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) continue;
  return FromLeveldb(rows->status());
}

Status LeveldbBackend::CheckRows(
    const std::function<void(const std::string&)>& report) {
  leveldb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> rows(
      database_->db->NewIterator(options));
  uint64_t live = 0;
  std::string before;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    const std::string_view key = ViewOf(rows->key());
    if (key <= before)
      report(Format("rows out of order at {}", Printable(key)));
    before = key;
    if (key == kFormatKey || key == kLiveKey) continue;
    if (key.size() < 2 || key[0] < 1 || key[0] > kTableCount) {
      report(Format("a row belongs to no table: {}", Printable(key)));
      continue;
    }
    live += key.size() - 1 + rows->value().size();
  }
  if (!rows->status().ok()) {
    report(FromLeveldb(rows->status()).ToString());
  } else if (live != live_bytes_.load()) {
    report(Format("the rows total {} bytes, but {} are recorded", live,
                  live_bytes_.load()));
  }
  return Status::Ok();
}

Status LeveldbBackend::Check(
    const std::function<void(const std::string&)>& report) {
  LeveldbEnv& env = database_->env;
  RETURN_IF_ERROR(env.FlushLog());
  std::vector<std::string> logs = env.Manifests();
  for (std::string& name : env.Logs()) logs.push_back(std::move(name));
  const auto tell = [&](const Status& status) {
    // LevelDB may have removed an obsolete file concurrently.
    if (status.ok() || status.code() == Code::kNotFound) return;
    report(status.ToString());
  };
  for (const std::string& name : logs) tell(env.CheckLog(name));
  for (const std::string& name : env.ClosedTables()) {
    tell(CheckTable(env.PathOf(name)));
  }
  return CheckRows(report);
}

// Checks whole table files, mostly 2 MiB each; logs are left to Check().
StatusOr<ScrubProgress> LeveldbBackend::ScrubStep(
    uint64_t max_bytes, const std::function<void(const std::string&)>& report) {
  LeveldbEnv& env = database_->env;
  ScrubProgress progress;
  std::vector<std::string> tables = env.ClosedTables();
  // Names are numbers of equal length, and new tables have higher ones.
  std::erase_if(tables, [this](const std::string& name) {
    return name.size() < scrubbed_.size() ||
           (name.size() == scrubbed_.size() && name <= scrubbed_);
  });
  for (const std::string& name : tables) {
    if (progress.checked_bytes >= max_bytes) break;
    uint64_t bytes = 0;
    const std::string path = env.PathOf(name);
    env.GetFileSize(path, &bytes);
    Status checked = CheckTable(path);
    if (IsShortage(checked)) return checked;
    // LevelDB may have removed the obsolete table concurrently.
    if (!checked.ok() && checked.code() != Code::kNotFound) {
      report(checked.ToString());
    }
    progress.checked_bytes += bytes;
    scrubbed_ = name;
  }
  scrubbed_bytes_ += progress.checked_bytes;
  progress.position = scrubbed_bytes_;
  progress.finished = tables.empty() || tables.back() == scrubbed_;
  if (progress.finished) {
    scrubbed_.clear();
    scrubbed_bytes_ = 0;
  }
  return progress;
}

leveldb::Options MakeOptions(const LeveldbOptions& options,
                             Database* database) {
  leveldb::Options result;
  result.create_if_missing = true;
  result.paranoid_checks = true;
  result.env = &database->env;
  result.info_log = &database->info_log;
  result.write_buffer_size = options.write_buffer_bytes;
  result.block_cache = database->cache.get();
  result.compression =
      options.compress ? leveldb::kSnappyCompression : leveldb::kNoCompression;
  return result;
}

StatusOr<std::unique_ptr<Backend>> Open(Env* env, const std::string& directory,
                                        const LeveldbOptions& options,
                                        Logger* logger) {
  auto database = std::make_unique<Database>(env, directory, options, logger);
  RETURN_IF_ERROR(database->env.Prepare());
  leveldb::DB* db = nullptr;
  const leveldb::Status status = FaultDomain::Critical([&] {
    return leveldb::DB::Open(MakeOptions(options, database.get()), directory,
                             &db);
  });
  if (!status.ok()) {
    const Status failure = database->env.failure();
    if (!failure.ok()) return failure;
    const Status& torn = database->env.torn_manifest();
    if (torn.ok() || !status.IsCorruption()) return FromLeveldb(status);
    return FromLeveldb(status).WithContext(torn.message());
  }
  database->db.reset(db);
  database->env.RunDue();
  // The logs that are no longer needed must not come back: a torn one would
  // look like damage once the next has records.
  if (options.fsync) RETURN_IF_ERROR(env->SyncDir(directory));
  auto backend = std::make_unique<LeveldbBackend>(std::move(database));
  RETURN_IF_ERROR(FaultDomain::Critical([&] { return backend->Start(); }));
  return backend;
}

}  // namespace

StatusOr<std::unique_ptr<Backend>> OpenLeveldbBackend(
    Env* env, const std::string& directory, const LeveldbOptions& options,
    Logger* logger) {
  auto backend = Open(env, directory, options, logger);
  if (!backend.ok()) return backend.status().WithContext(directory);
  return backend;
}

bool LeveldbExists(Env* env, const std::string& directory) {
  const auto names = env->List(directory);
  if (!names.ok()) return IsShortage(names.status()) && env->Exists(directory);
  return std::any_of(names->begin(), names->end(),
                     [](const std::string& name) { return name != "LOCK"; });
}

}  // namespace strata::engine
