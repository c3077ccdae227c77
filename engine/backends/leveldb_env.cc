#include "engine/backends/leveldb_env.h"

#include <leveldb/slice.h>

#include <algorithm>
#include <charconv>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/shortage.h"

namespace strata::engine {
namespace {

constexpr std::string_view kCurrent = "CURRENT";
constexpr std::string_view kLock = "LOCK";
constexpr std::string_view kManifest = "MANIFEST-";
constexpr std::string_view kFirstManifest = "MANIFEST-000001";
constexpr std::string_view kLog = ".log";
constexpr std::string_view kTable = ".ldb";

constexpr size_t kBufferBytes = 64 << 10;
// Log space is reserved in multiples of this size.
constexpr uint64_t kReserveStep = 1 << 20;
// Behind each block of a table: its type and checksum.
constexpr size_t kBlockTrailer = 5;
// The last bytes of a table.
constexpr std::string_view kTableMagic = "\x57\xfb\x80\x8b\x24\x75\x47\xdb";
// A log's record begins with its first sequence number, and how many it takes.
constexpr size_t kBatchHeader = sizeof(uint64_t) + sizeof(uint32_t);

bool IsLog(std::string_view name) { return name.ends_with(kLog); }
bool IsManifest(std::string_view name) { return name.starts_with(kManifest); }
bool IsTable(std::string_view name) { return name.ends_with(kTable); }

std::string BaseName(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

std::string LogName(uint64_t number) {
  std::string digits = std::to_string(number);
  if (digits.size() < 6) digits.insert(0, 6 - digits.size(), '0');
  return digits + std::string(kLog);
}

// 0 if the name does not begin with a number.
uint64_t NumberOfLog(std::string_view name) {
  uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number;
}

Status TornError(const File& file, uint64_t offset, std::string_view what) {
  return DataLossError(Format("{} offset {}: {}", file.path(), offset, what));
}

}  // namespace

leveldb::Status ToLeveldb(const Status& status) {
  if (status.ok()) return leveldb::Status::OK();
  if (status.code() == Code::kNotFound) {
    return leveldb::Status::NotFound(status.message());
  }
  if (IsDamage(status)) {
    return leveldb::Status::Corruption(status.message());
  }
  // LevelDB has no code for a shortage, and passes this unused one through.
  if (IsShortage(status))
    return leveldb::Status::NotSupported(status.message());
  return leveldb::Status::IOError(status.message());
}

Status FromLeveldb(const leveldb::Status& status) {
  if (status.ok()) return Status::Ok();
  if (status.IsCorruption()) return DataLossError(status.ToString());
  if (status.IsNotFound()) return NotFoundError(status.ToString());
  if (status.IsNotSupportedError()) {
    const std::string text = status.ToString();
    return ShortageError(text.substr(text.find(": ") + 2));
  }
  return Status(Code::kUnknown, status.ToString());
}

// A table, mapped. LevelDB reads whole blocks, and the footer at the end.
class LeveldbEnv::TableFile : public leveldb::RandomAccessFile {
 public:
  TableFile(LeveldbEnv* env, std::string path, uint64_t size,
            std::unique_ptr<Mapping> mapping)
      : env_(env),
        path_(std::move(path)),
        size_(size),
        mapping_(std::move(mapping)) {}

  leveldb::Status Read(uint64_t offset, size_t bytes, leveldb::Slice* result,
                       char*) const override {
    if (offset > size_ || bytes > size_ - offset) {
      return Bad(offset, "the file ends before the end of a block");
    }
    const char* const data = mapping_->data() + offset;
    const bool footer = offset + bytes == size_;
    if (!footer && !IsSound(std::string_view(data, bytes))) {
      return Bad(offset, "block checksum mismatch");
    }
    if (footer && !std::string_view(data, bytes).ends_with(kTableMagic)) {
      return Bad(offset, "invalid footer");
    }
    *result = leveldb::Slice(data, bytes);
    return leveldb::Status::OK();
  }

 private:
  static bool IsSound(std::string_view block) {
    if (block.size() < kBlockTrailer) return false;
    const size_t at = block.size() - sizeof(uint32_t);
    return LeveldbMaskedCrc(crc32c::Value(block.substr(0, at))) ==
           LoadLittle32(block.data() + at);
  }

  leveldb::Status Bad(uint64_t offset, const char* what) const {
    env_->NoteDamage();
    return leveldb::Status::Corruption(Format("{} offset {}", path_, offset),
                                       what);
  }

  LeveldbEnv* const env_;
  const std::string path_;
  const uint64_t size_;
  const std::unique_ptr<Mapping> mapping_;
};

class LeveldbEnv::SequentialReader : public leveldb::SequentialFile {
 public:
  SequentialReader(std::unique_ptr<File> file, uint64_t size)
      : file_(std::move(file)), size_(size) {}

  leveldb::Status Read(size_t bytes, leveldb::Slice* result,
                       char* scratch) override {
    bytes = std::min<uint64_t>(bytes, size_ - at_);
    const strata::Status status = file_->ReadAt(at_, bytes, scratch);
    if (!status.ok()) return ToLeveldb(status);
    at_ += bytes;
    *result = leveldb::Slice(scratch, bytes);
    return leveldb::Status::OK();
  }

  leveldb::Status Skip(uint64_t bytes) override {
    at_ += std::min(bytes, size_ - at_);
    return leveldb::Status::OK();
  }

 private:
  const std::unique_ptr<File> file_;
  const uint64_t size_;
  uint64_t at_ = 0;
};

// A file being written. Flush() does nothing: data that must outlive the
// process needs a Sync().
class LeveldbEnv::Output : public leveldb::WritableFile {
 public:
  Output(LeveldbEnv* env, std::unique_ptr<File> file)
      : env_(env), file_(std::move(file)), name_(BaseName(file_->path())) {}

  ~Output() override {
    if (!closed_) Finish().IgnoreError();  // env_->failure() keeps the error
    env_->Closed(this, name_);
  }

  leveldb::Status Append(const leveldb::Slice& data) override {
    buffer_.append(data.data(), data.size());
    unsynced_ = true;
    return ToLeveldb(buffer_.size() < kBufferBytes ? env_->failure()
                                                   : WriteOut());
  }
  leveldb::Status Flush() override { return leveldb::Status::OK(); }
  leveldb::Status Sync() override { return ToLeveldb(SyncAll()); }
  leveldb::Status Close() override { return ToLeveldb(Finish()); }

  // Allocates disk space for `bytes` more bytes.
  strata::Status Reserve(uint64_t bytes) {
    const uint64_t need = written_ + buffer_.size() + bytes;
    if (need <= reserved_) return strata::Status::Ok();
    const uint64_t step = (need + kReserveStep - 1) & ~(kReserveStep - 1);
    RETURN_IF_ERROR(file_->Allocate(step));
    reserved_ = step;
    env_->Resized(name_, std::max(written_, reserved_));
    return strata::Status::Ok();
  }

  strata::Status WriteOut() {
    RETURN_IF_ERROR(env_->failure());
    if (buffer_.empty()) return strata::Status::Ok();
    strata::Status status = file_->WriteAt(written_, buffer_);
    if (!status.ok()) return env_->Fail(status);
    written_ += buffer_.size();
    buffer_.clear();
    env_->Resized(name_, std::max(written_, reserved_));
    return strata::Status::Ok();
  }

 private:
  strata::Status SyncAll() {
    RETURN_IF_ERROR(WriteOut());
    if (!env_->options_.fsync || !unsynced_) return strata::Status::Ok();
    strata::Status status = file_->Sync();
    if (status.ok() && !named_) status = env_->SyncDirectory();
    if (!status.ok()) return env_->Fail(status);
    named_ = true;
    unsynced_ = false;
    return strata::Status::Ok();
  }

  strata::Status Finish() {
    closed_ = true;
    return IsLog(name_) ? SyncAll() : WriteOut();
  }

  LeveldbEnv* const env_;
  const std::unique_ptr<File> file_;
  const std::string name_;
  std::string buffer_;
  uint64_t written_ = 0;
  uint64_t reserved_ = 0;
  bool unsynced_ = false;
  bool named_ = false;  // its name is durable
  bool closed_ = false;
};

LeveldbEnv::LeveldbEnv(strata::Env* env, std::string directory,
                       const LeveldbOptions& options)
    : env_(env), directory_(std::move(directory)), options_(options) {}

LeveldbEnv::~LeveldbEnv() = default;

// --- opening ---

strata::Status LeveldbEnv::Prepare() {
  RETURN_IF_ERROR(env_->MakeDirs(directory_));
  ASSIGN_OR_RETURN(lock_,
                   env_->Open(JoinPath(directory_, kLock), OpenMode::kCreate));
  RETURN_IF_ERROR(lock_->Lock());
  ASSIGN_OR_RETURN(const auto names, env_->List(directory_));
  RETURN_IF_ERROR(CheckNames(names));
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(
        auto file, env_->Open(JoinPath(directory_, name), OpenMode::kReadOnly));
    ASSIGN_OR_RETURN(const uint64_t size, file->Size());
    Resized(name, size);
  }
  return MeasureLogs();
}

// LevelDB would make a new database where CURRENT is missing, and remove the
// files of the old one.
strata::Status LeveldbEnv::CheckNames(const std::vector<std::string>& names) {
  if (env_->Exists(JoinPath(directory_, kCurrent))) return strata::Status::Ok();
  for (const std::string& name : names) {
    if (IsLog(name) || IsTable(name) ||
        (IsManifest(name) && name != kFirstManifest)) {
      return DataLossError(
          Format("{} is missing, but the directory contains {}",
                 JoinPath(directory_, kCurrent), name));
    }
  }
  return strata::Status::Ok();
}

// A log is complete and synced before the next log gets its first record.
strata::Status LeveldbEnv::MeasureLogs() {
  strata::Status torn;
  for (const std::string& name : Names(kLog, true)) {
    ASSIGN_OR_RETURN(
        auto file, env_->Open(JoinPath(directory_, name), OpenMode::kReadOnly));
    const auto note = [&](std::string_view batch) {
      if (batch.size() < kBatchHeader) return;  // LevelDB reports it
      const uint64_t begin = LoadLittle64(batch.data());
      sequences_.try_emplace(NumberOfLog(name), begin).first->second.end =
          begin + LoadLittle32(batch.data() + sizeof begin);
    };
    ASSIGN_OR_RETURN(const LeveldbLogExtent extent,
                     MeasureLeveldbLog(*file, note));
    if (extent.records > 0 && !torn.ok()) return torn;
    if (extent.torn) {
      torn = TornError(*file, extent.sound_bytes,
                       "damaged record, followed by records in a later log");
    }
    extents_[name] = extent;
  }
  return strata::Status::Ok();
}

// Each record of the manifest is synced before the next is written, and before
// the files it makes obsolete are removed. So a crash may tear the last record,
// but every file that the previous record needs still exists. LevelDB itself
// checks for the table files.
StatusOr<uint64_t> LeveldbEnv::SoundBytes(const std::string& name,
                                          const File& file) {
  if (const auto found = extents_.find(name); found != extents_.end()) {
    return found->second.sound_bytes;
  }
  if (!IsManifest(name)) return file.Size();
  std::optional<uint64_t> log;
  ASSIGN_OR_RETURN(const LeveldbLogExtent extent,
                   MeasureLeveldbLog(file, [&log](std::string_view record) {
                     if (auto named = LogNumberOfManifestEdit(record))
                       log = named;
                   }));
  if (extent.sound_after > 0) {
    return TornError(file, extent.sound_bytes,
                     "damaged record, followed by valid records");
  }
  // A manifest names a log, durably, before it becomes the current one.
  if (!log.has_value()) {
    return TornError(file, extent.sound_bytes, "damaged or missing record");
  }
  if (extent.torn && *log > 0 && !HasLog(*log)) {
    return TornError(file, extent.sound_bytes,
                     Format("damaged record, and missing log {}", *log));
  }
  if (extent.torn) {
    torn_manifest_ = TornError(file, extent.sound_bytes, "damaged record");
  }
  RETURN_IF_ERROR(CheckLogsContinue(file, *log));
  return extent.sound_bytes;
}

// LevelDB replays whichever logs it finds from number `first` on. A log gets
// its first record only when the one before it is complete and synced, or when
// the manifest no longer needs that one.
strata::Status LeveldbEnv::CheckLogsContinue(const File& manifest,
                                             uint64_t first) const {
  auto log = sequences_.lower_bound(first);
  if (log == sequences_.end()) return strata::Status::Ok();
  if (log->first != first) {
    return DataLossError(Format(
        "{} needs {}, which is missing or empty, but {} has later records",
        manifest.path(), PathOf(LogName(first)), LogName(log->first)));
  }
  for (auto next = std::next(log); next != sequences_.end(); log = next++) {
    if (log->second.end == next->second.begin) continue;
    return DataLossError(Format("{} does not end where {} begins",
                                PathOf(LogName(log->first)),
                                LogName(next->first)));
  }
  return strata::Status::Ok();
}

strata::Status LeveldbEnv::CheckLog(const std::string& name) const {
  ASSIGN_OR_RETURN(auto file,
                   env_->Open(JoinPath(directory_, name), OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const LeveldbLogExtent extent, MeasureLeveldbLog(*file));
  // The compactor may be in the middle of adding to the manifest.
  const bool growing = IsManifest(name) && !inline_work();
  if (growing ? extent.sound_after > 0 : extent.torn) {
    return TornError(*file, extent.sound_bytes, "damaged record");
  }
  return strata::Status::Ok();
}

bool LeveldbEnv::HasLog(uint64_t number) const {
  return env_->Exists(PathOf(LogName(number)));
}

// --- called by the writer ---

strata::Status LeveldbEnv::ReserveLog(uint64_t bytes) {
  RETURN_IF_ERROR(failure());
  log_reserve_ = bytes;
  if (log_ == nullptr) return strata::Status::Ok();
  strata::Status status = log_->Reserve(bytes);
  if (status.ok() || status.code() == Code::kResourceExhausted) return status;
  return Fail(status);
}

strata::Status LeveldbEnv::TakeRefusal() {
  return std::exchange(refusal_, strata::Status::Ok());
}

strata::Status LeveldbEnv::FlushLog() {
  return log_ == nullptr ? strata::Status::Ok() : log_->WriteOut();
}

void LeveldbEnv::RunDue() {
  for (;;) {
    std::pair<void (*)(void*), void*> work;
    {
      const MutexLock lock(&mutex_);
      if (due_.empty()) return;
      work = due_.front();
      due_.pop_front();
    }
    work.first(work.second);
  }
}

// --- what is known of the files ---

strata::Status LeveldbEnv::failure() const {
  const MutexLock lock(&mutex_);
  return failure_;
}

strata::Status LeveldbEnv::Fail(const strata::Status& status) {
  const MutexLock lock(&mutex_);
  if (!failure_.ok()) return failure_;
  failure_ = AsWriteError(status);
  if (status.code() == Code::kResourceExhausted) {
    failure_ = UnavailableError(
                   Format("{}: LevelDB accepts no more writes until a restart",
                          status.message()))
                   .WithReason(status.reason())
                   .WithHint(status.hint());
  }
  return failure_;
}

void LeveldbEnv::Resized(const std::string& name, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  Known& known = files_[name];
  file_bytes_ += bytes - known.bytes;
  known.bytes = bytes;
}

void LeveldbEnv::Closed(const Output* output, const std::string& name) {
  // Only the writer may read log_, and other threads close tables.
  if (IsLog(name) && log_ == output) log_ = nullptr;
  const MutexLock lock(&mutex_);
  if (auto found = files_.find(name); found != files_.end()) {
    found->second.open = false;
  }
}

strata::Status LeveldbEnv::SyncDirectory() {
  if (!options_.fsync) return strata::Status::Ok();
  return env_->SyncDir(directory_);
}

std::vector<std::string> LeveldbEnv::Names(std::string_view kind,
                                           bool also_open) const {
  const MutexLock lock(&mutex_);
  std::vector<std::string> names;
  for (const auto& [name, known] : files_) {
    const bool fits =
        kind == kManifest ? IsManifest(name) : name.ends_with(kind);
    if (fits && (also_open || !known.open)) names.push_back(name);
  }
  // Sort by file number: a longer name has a higher number.
  std::stable_sort(
      names.begin(), names.end(),
      [](const auto& a, const auto& b) { return a.size() < b.size(); });
  return names;
}

std::vector<std::string> LeveldbEnv::ClosedTables() const {
  return Names(kTable, false);
}
std::vector<std::string> LeveldbEnv::Logs() const { return Names(kLog, true); }
std::vector<std::string> LeveldbEnv::Manifests() const {
  return Names(kManifest, true);
}

// --- leveldb::Env ---

leveldb::Status LeveldbEnv::NewSequentialFile(
    const std::string& path, leveldb::SequentialFile** result) {
  auto file = env_->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return ToLeveldb(file.status());
  const auto size = SoundBytes(BaseName(path), **file);
  if (!size.ok()) return ToLeveldb(size.status());
  *result = new SequentialReader(std::move(*file), *size);
  return leveldb::Status::OK();
}

leveldb::Status LeveldbEnv::NewRandomAccessFile(
    const std::string& path, leveldb::RandomAccessFile** result) {
  auto file = env_->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return ToLeveldb(file.status());
  const auto size = (*file)->Size();
  if (!size.ok()) return ToLeveldb(size.status());
  if (*size == 0) {
    return ToLeveldb(DataLossError(Format("{} is empty", path)));
  }
  auto mapping = (*file)->Map(*size, {});
  if (!mapping.ok()) return ToLeveldb(mapping.status());
  *result = new TableFile(this, path, *size, std::move(*mapping));
  return leveldb::Status::OK();
}

leveldb::Status LeveldbEnv::NewWritableFile(const std::string& path,
                                            leveldb::WritableFile** result) {
  if (const auto failed = failure(); !failed.ok()) return ToLeveldb(failed);
  auto file = env_->Open(path, OpenMode::kCreate);
  if (!file.ok()) return ToLeveldb(Fail(file.status()));
  const strata::Status emptied = (*file)->Resize(0);
  if (!emptied.ok()) return ToLeveldb(Fail(emptied));
  const std::string name = BaseName(path);
  Resized(name, 0);
  auto output = std::make_unique<Output>(this, std::move(*file));
  if (IsLog(name)) {
    refusal_ = output->Reserve(log_reserve_);
    if (!refusal_.ok()) return ToLeveldb(refusal_);
    log_ = output.get();
  }
  {
    const MutexLock lock(&mutex_);
    files_[name].open = true;
  }
  *result = output.release();
  return leveldb::Status::OK();
}

bool LeveldbEnv::FileExists(const std::string& path) {
  return env_->Exists(path);
}

leveldb::Status LeveldbEnv::GetChildren(const std::string& directory,
                                        std::vector<std::string>* result) {
  auto names = env_->List(directory);
  if (!names.ok()) return ToLeveldb(names.status());
  *result = std::move(*names);
  return leveldb::Status::OK();
}

// A removal that a power loss undoes is made again at the next open.
leveldb::Status LeveldbEnv::RemoveFile(const std::string& path) {
  if (const auto failed = failure(); !failed.ok()) return ToLeveldb(failed);
  const strata::Status removed = env_->Remove(path);
  if (!removed.ok()) return ToLeveldb(removed);
  const MutexLock lock(&mutex_);
  if (const auto found = files_.find(BaseName(path)); found != files_.end()) {
    file_bytes_ -= found->second.bytes;
    files_.erase(found);
  }
  return leveldb::Status::OK();
}

leveldb::Status LeveldbEnv::CreateDir(const std::string& directory) {
  return ToLeveldb(env_->MakeDirs(directory));
}

leveldb::Status LeveldbEnv::RemoveDir(const std::string& directory) {
  return ToLeveldb(env_->RemoveAll(directory));
}

leveldb::Status LeveldbEnv::GetFileSize(const std::string& path,
                                        uint64_t* size) {
  auto file = env_->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return ToLeveldb(file.status());
  auto found = (*file)->Size();
  if (!found.ok()) return ToLeveldb(found.status());
  *size = *found;
  return leveldb::Status::OK();
}

leveldb::Status LeveldbEnv::RenameFile(const std::string& from,
                                       const std::string& to) {
  if (const auto failed = failure(); !failed.ok()) return ToLeveldb(failed);
  strata::Status status = env_->Rename(from, to);
  if (status.ok()) status = SyncDirectory();
  if (!status.ok()) return ToLeveldb(Fail(status));
  const MutexLock lock(&mutex_);
  if (auto found = files_.find(BaseName(from)); found != files_.end()) {
    file_bytes_ -= files_[BaseName(to)].bytes;
    files_[BaseName(to)] = found->second;
    files_.erase(BaseName(from));
  }
  return leveldb::Status::OK();
}

// Prepare() took the real lock, and this object keeps it, because LevelDB
// unlocks before it closes its log.
leveldb::Status LeveldbEnv::LockFile(const std::string&,
                                     leveldb::FileLock** lock) {
  CHECK(lock_ != nullptr);
  *lock = new leveldb::FileLock;
  return leveldb::Status::OK();
}

leveldb::Status LeveldbEnv::UnlockFile(leveldb::FileLock* lock) {
  delete lock;
  return leveldb::Status::OK();
}

void LeveldbEnv::Schedule(void (*function)(void* arg), void* arg) {
  if (options_.compactor != nullptr) {
    options_.compactor->Post([function, arg] { function(arg); });
    return;
  }
  const MutexLock lock(&mutex_);
  due_.emplace_back(function, arg);
}

void LeveldbEnv::StartThread(void (*)(void* arg), void*) {
  CHECK(false) << "LevelDB starts no threads but by Schedule";
}

leveldb::Status LeveldbEnv::GetTestDirectory(std::string*) {
  return leveldb::Status::NotSupported("a directory for tests");
}

leveldb::Status LeveldbEnv::NewLogger(const std::string&, leveldb::Logger**) {
  return leveldb::Status::NotSupported("a logger is passed in");
}

// For LevelDB's own statistics, which Strata does not read.
uint64_t LeveldbEnv::NowMicros() { return 0; }

// LevelDB calls this to delay a writer by a millisecond when table files pile
// up. The writer here is the flusher, which no request waits for; LevelDB still
// blocks it when there are too many files.
void LeveldbEnv::SleepForMicroseconds(int) {}

}  // namespace strata::engine
