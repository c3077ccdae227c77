// Implements strata/wal.h.

#include <algorithm>
#include <atomic>
#include <exception>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/host/fault_domain.h"
#include "base/limits.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "strata/wal.h"
#include "wal/kinds.h"
#include "wal/program/records.h"
#include "wal/program/space.h"
#include "wal/reader.h"
#include "wal/resume.h"

namespace strata::wal {
namespace {

constexpr uint64_t kLeastSegmentBytes = 64 << 10;
constexpr uint64_t kMostSegmentBytes = 1 << 30;

// Runs `body`, and turns an exception, such as a failed allocation, into an
// error, so that the public calls do not throw.
template <typename Body>
auto WithoutExceptions(const Body& body) -> decltype(body()) {
  try {
    return body();
  } catch (const std::exception& exception) {
    return ExceptionError(exception);
  }
}

// Whether a write was refused for lack of space, and the log is still usable.
bool IsFullDisk(const Status& status) {
  return status.code() == Code::kResourceExhausted &&
         status.reason() == Reason::kDiskFull;
}

// Encoded entries that wait for a Sync.
struct Buffer {
  std::string bytes;
  std::vector<size_t> ends;
};

class ProgramLog final : public WriteAheadLog {
 public:
  ProgramLog(const std::string& directory, const WriteAheadLogOptions& options)
      : directory_(JoinPath(directory, kLogFolder)),
        options_(options),
        space_(options.env, directory_, options.segment_bytes) {}
  ~ProgramLog() override {
    if (wal_ != nullptr) ProgramLog::Sync().IgnoreError();
  }

  Status Open();

  StatusOr<uint64_t> Append(std::string_view record) override {
    return WithoutExceptions([&] { return Add(record); });
  }
  Status Sync() override {
    return WithoutExceptions([&] { return Commit(/*drop_before=*/0); });
  }
  Status Replay(uint64_t position, const Visitor& visit) override;
  Status DropBefore(uint64_t position) override;
  uint64_t first() const override {
    const MutexLock lock(&mutex_);
    return first_;
  }
  uint64_t next() const override {
    const MutexLock lock(&mutex_);
    return next_;
  }
  const std::string& torn_end() const override { return torn_end_; }

 private:
  // The next position of each Replay that is in progress.
  using Replays = std::list<std::atomic<uint64_t>>;

  Status Create(const WalOptions& options) const;
  StatusOr<uint64_t> Add(std::string_view record);
  template <typename Work>
  Status WriteUnlocked(MutexLock* lock, const Work& work) REQUIRES(mutex_);
  Status Commit(uint64_t drop_before);
  Status Write(uint64_t position, uint64_t first);
  Status Drop(uint64_t position);
  Status Release(uint64_t drop_before);
  Status DeleteSegments(uint64_t first, uint64_t replayed);
  Status BeginReplay(uint64_t position, std::optional<WalReader>* reader,
                     uint64_t* end, std::optional<Replays::iterator>* replay);
  void EndReplay(Replays::iterator replay);
  Status OutOfRange(uint64_t position) const REQUIRES(mutex_);

  const std::string directory_;
  const WriteAheadLogOptions options_;
  std::string torn_end_;
  std::unique_ptr<Loop> background_;  // outlives wal_

  // These belong to the thread that has set `is_writing_`.
  ProgramSpace space_;
  std::unique_ptr<Writer> wal_;
  Buffer writing_;             // keeps the records that a full disk has refused
  uint64_t logged_first_ = 1;  // by the drops in the segments

  mutable Mutex mutex_;
  CondVar written_;
  Buffer waiting_ GUARDED_BY(mutex_);
  PlaceIndex places_ GUARDED_BY(mutex_);
  Replays replays_ GUARDED_BY(mutex_);
  uint64_t first_ GUARDED_BY(mutex_) = 1;
  uint64_t next_ GUARDED_BY(mutex_) = 1;
  uint64_t first_unsynced_ GUARDED_BY(mutex_) = 1;
  // A Replay has kept segments whose records are dropped.
  bool keeps_dropped_ GUARDED_BY(mutex_) = false;
  bool is_writing_ GUARDED_BY(mutex_) = false;
  Status failure_ GUARDED_BY(mutex_);
};

Status ProgramLog::Create(const WalOptions& options) const {
  Env* const env = options_.env;
  RETURN_IF_ERROR(MakeEmptyDirectory(env, DirName(directory_)));
  const std::string path = directory_ + ".tmp.lock";
  ASSIGN_OR_RETURN(const auto lock, env->Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(lock->Lock());
  Status created =
      Wal::Create(env, directory_, kProgramLog, options, options_.logger)
          .status();
  // Only once the log exists, so that a later holder of the lock finds it.
  if (env->Exists(directory_)) env->Remove(path).IgnoreError();
  return created;
}

Status ProgramLog::Open() {
  Env* const env = options_.env;
  WalOptions options = {.segment_bytes = options_.segment_bytes};
  if (!env->Exists(directory_)) {
    const Status created = Create(options);
    // Another process may have created it in the meantime.
    const bool is_late = created.code() == Code::kAlreadyExists ||
                         created.reason() == Reason::kDirectoryNotEmpty;
    if (!is_late || !env->Exists(directory_)) RETURN_IF_ERROR(created);
  }
  ASSIGN_OR_RETURN(LockedLog log,
                   LockLog(env, directory_, OpenMode::kReadWrite));
  StatusOr<ProgramImage> image = ReadProgramLog(log.files);
  if (IsDamage(image.status())) {
    return image.status().WithHint(
        "restore a copy of the directory, or save the intact records with "
        "`stratautl wal rescue`");
  }
  RETURN_IF_ERROR(image.status());
  background_ = NewThreadedLoop("wal-background");
  options.background = background_.get();
  ASSIGN_OR_RETURN(
      wal_, ResumeLog(std::move(log), &image->log, options, options_.logger));
  space_.Refresh();
  wal_->ShareDisk(&space_);
  torn_end_ = image->log.content.cut_tail.value_or("");
  logged_first_ = image->log.content.hard_state.commit.value() + 1;
  MutexLock lock(&mutex_);
  places_ = std::move(image->places);
  first_ = image->first;
  next_ = first_unsynced_ = image->log.end.last_index.value() + 1;
  lock.Unlock();
  // A crash may have come between a drop and the deletion of its files.
  const Status released = Release(/*drop_before=*/0);
  return IsFullDisk(released) ? Status::Ok() : released;
}

StatusOr<uint64_t> ProgramLog::Add(std::string_view record) {
  if (record.size() > kMaxRecordBytes) {
    return InvalidArgumentError(Format(
        "a record has {} bytes, but the limit is 64 MiB", record.size()));
  }
  raft::Entry entry = {.term = kOnlyTerm, .data = std::string(record)};
  MutexLock lock(&mutex_);
  while (failure_.ok() && waiting_.bytes.size() >= limits::kMaxLogBatchBytes) {
    lock.Unlock();
    RETURN_IF_ERROR(Commit(/*drop_before=*/0));
    lock.Lock();
  }
  RETURN_IF_ERROR(failure_);
  // A failed allocation in an earlier call may have left part of an entry in
  // the buffer, so this cuts the buffer back to its last complete entry.
  waiting_.bytes.resize(waiting_.ends.empty() ? 0 : waiting_.ends.back());
  entry.index = LogIndex(next_);
  raft::AppendEntry(&waiting_.bytes, entry);
  waiting_.ends.push_back(waiting_.bytes.size());
  return next_++;
}

// Runs `work` as the only writer, without the lock. Any error but a full disk
// is final. REQUIRES: !is_writing_
template <typename Work>
Status ProgramLog::WriteUnlocked(MutexLock* lock,
                                 const Work& work) NO_THREAD_SAFETY_ANALYSIS {
  is_writing_ = true;
  lock->Unlock();
  Status status = WithoutExceptions(work);
  lock->Lock();
  is_writing_ = false;
  written_.NotifyAll();
  if (!IsFullDisk(status)) failure_ = status;
  return status;
}

// Makes the appended records durable, as a group commit. The first caller
// writes all buffered records. Concurrent callers sleep, and then either find
// their records durable, or one of them writes the next batch.
Status ProgramLog::Commit(uint64_t drop_before) {
  MutexLock lock(&mutex_);
  const uint64_t end = next_;
  while (failure_.ok() && (first_unsynced_ < end || first_ < drop_before)) {
    if (is_writing_) {
      written_.Wait(&mutex_);
      continue;
    }
    if (writing_.ends.empty()) std::swap(waiting_, writing_);
    const uint64_t position = first_unsynced_;
    const uint64_t next = position + writing_.ends.size();
    const uint64_t first = std::max(first_, std::min(drop_before, next));
    RETURN_IF_ERROR(
        WriteUnlocked(&lock, [&] { return Write(position, first); }));
    first_unsynced_ = next;
    first_ = first;
    writing_.bytes.clear();
    writing_.ends.clear();
    places_.Add(wal_->end());
  }
  return failure_;
}

Status ProgramLog::Write(uint64_t position, uint64_t first) {
  space_.Refresh();
  size_t begin = 0;
  for (const size_t end : writing_.ends) {
    wal_->AppendEncoded(
        LogIndex(position++), kOnlyTerm,
        std::string_view(writing_.bytes).substr(begin, end - begin));
    begin = end;
  }
  if (first > logged_first_) AppendDrop(wal_.get(), first);
  RETURN_IF_ERROR(wal_->Sync());
  logged_first_ = first;
  return Status::Ok();
}

// Deletes the files that hold only dropped records. First drops the durable
// records before `drop_before` without writing to a segment.
Status ProgramLog::Release(uint64_t drop_before) {
  MutexLock lock(&mutex_);
  while (is_writing_) written_.Wait(&mutex_);
  RETURN_IF_ERROR(failure_);
  if (const uint64_t first = std::min(drop_before, first_unsynced_);
      first > first_) {
    RETURN_IF_ERROR(
        WriteUnlocked(&lock, [&] { return space_.RecordDrop(first); }));
    first_ = first;
  }
  places_.DropBefore(LogIndex(first_));
  uint64_t replayed = UINT64_MAX;
  for (const auto& position : replays_) {
    replayed = std::min(replayed, position.load(std::memory_order_relaxed));
  }
  keeps_dropped_ = replayed <= first_;
  return WriteUnlocked(
      &lock, [&, first = first_] { return DeleteSegments(first, replayed); });
}

// The segment of the last dropped record usually stays. On a full disk it goes
// too, even if it is the last one and a new one has to begin.
Status ProgramLog::DeleteSegments(uint64_t first, uint64_t replayed) {
  const uint64_t kept = space_.low() ? first : first - 1;
  RETURN_IF_ERROR(
      wal_->Release(LogIndex(std::min(kept, replayed - 1)), /*keep=*/1));
  const LogPlace end = wal_->end();
  const bool is_all_dropped = first > 1 && end.last_index < LogIndex(first) &&
                              end.segment.first_index <= end.last_index;
  if (space_.low() && is_all_dropped && replayed > first) {
    space_.FreeReserve();
    RETURN_IF_ERROR(wal_->StartSegment());
    RETURN_IF_ERROR(wal_->Release(LogIndex(first), /*keep=*/1));
  }
  // A drop that the full disk has kept out of the segments may fit now.
  if (first > logged_first_) {
    AppendDrop(wal_.get(), first);
    const Status logged = wal_->Sync();
    if (logged.ok()) logged_first_ = first;
    if (!IsFullDisk(logged)) RETURN_IF_ERROR(logged);
  }
  space_.Refresh();
  return Status::Ok();
}

Status ProgramLog::OutOfRange(uint64_t position) const {
  return OutOfRangeError(Format(
      "position {} is not in the log, which begins at {} and continues at {}",
      position, first_, next_));
}

Status ProgramLog::DropBefore(uint64_t position) {
  return WithoutExceptions([&] { return Drop(position); });
}

Status ProgramLog::Drop(uint64_t position) {
  MutexLock lock(&mutex_);
  if (position > next_) return OutOfRange(position);
  lock.Unlock();
  Status committed = Commit(position);
  if (IsFullDisk(committed)) {
    RETURN_IF_ERROR(Release(position));
    // The space is there now for records that must be written to be dropped.
    if (first() >= position) return Status::Ok();
    committed = Commit(position);
  }
  RETURN_IF_ERROR(committed);
  return Release(/*drop_before=*/0);
}

// Positions `reader` shortly before the record at `position`, and keeps the
// segments from there on until EndReplay.
Status ProgramLog::BeginReplay(uint64_t position,
                               std::optional<WalReader>* reader, uint64_t* end,
                               std::optional<Replays::iterator>* replay) {
  const MutexLock lock(&mutex_);
  while (is_writing_) written_.Wait(&mutex_);
  RETURN_IF_ERROR(failure_);
  if (position < first_ || position > next_) return OutOfRange(position);
  *end = first_unsynced_;
  const LogIndex index(position);
  WalReader& opened = reader->emplace(
      LogFiles{options_.env, directory_, wal_->SegmentsFrom(index)});
  if (const auto place = places_.Before(opened.segment(), index)) {
    opened.StartAt(*place);
  }
  *replay = replays_.emplace(replays_.end(), position);
  return Status::Ok();
}

// A failure of the release is final, so the next call returns it.
void ProgramLog::EndReplay(Replays::iterator replay) {
  MutexLock lock(&mutex_);
  replays_.erase(replay);
  if (!keeps_dropped_) return;
  lock.Unlock();
  WithoutExceptions([&] { return Release(/*drop_before=*/0); }).IgnoreError();
}

// Advances to the record at `position`, and sets `*data`. Returns false if the
// record is not there.
bool ReadRecord(WalReader* reader, uint64_t position, std::string_view* data) {
  while (reader->Next()) {
    if (reader->record().type != RecordType::kEntry) continue;
    const ProgramRecord record = DecodeProgramRecord(reader->record().data);
    *data = record.data;
    if (record.position == position) return true;
    if (record.position == 0 || record.position > position) break;
  }
  return false;
}

// Why ReadRecord has not found the record.
Status MissingRecordError(const WalReader& reader, uint64_t position) {
  const Status& status = reader.status();
  if (status.code() == Code::kNotFound) {
    return DataLossError(status.message())
        .WithReason(Reason::kLogSegmentMissing);
  }
  RETURN_IF_ERROR(status);
  return DataLossError(
      Format("{}: record {} is missing", reader.where(), position));
}

// An exception from `visit` is the program's own, and passes through. On a full
// disk the durable records are still visited, so that they can be dropped.
Status ProgramLog::Replay(uint64_t position, const Visitor& visit) {
  Status synced = Sync();
  std::optional<WalReader> reader;
  std::optional<Replays::iterator> replay;
  uint64_t end = 0;
  RETURN_IF_ERROR(WithoutExceptions(
      [&] { return BeginReplay(position, &reader, &end, &replay); }));
  const auto finish = [&](WalReader*) {
    reader.reset();
    EndReplay(*replay);
  };
  const std::unique_ptr<WalReader, decltype(finish)> active(&*reader, finish);
  for (; position < end; ++position) {
    (*replay)->store(position, std::memory_order_relaxed);
    std::string_view record;
    RETURN_IF_ERROR(WithoutExceptions([&] {
      return ReadRecord(active.get(), position, &record)
                 ? Status::Ok()
                 : MissingRecordError(*active, position);
    }));
    RETURN_IF_ERROR(visit(position, record));
  }
  return synced;
}

}  // namespace
}  // namespace strata::wal

namespace strata {

StatusOr<std::unique_ptr<WriteAheadLog>> WriteAheadLog::Open(
    const std::string& directory, const WriteAheadLogOptions& options) {
  return wal::WithoutExceptions(
      [&]() -> StatusOr<std::unique_ptr<WriteAheadLog>> {
        if (directory.empty() || options.env == nullptr ||
            options.logger == nullptr) {
          return InvalidArgumentError(
              "a log needs a directory, an Env and a Logger");
        }
        if (options.segment_bytes < wal::kLeastSegmentBytes ||
            options.segment_bytes > wal::kMostSegmentBytes) {
          return InvalidArgumentError(
              "segment_bytes must be from 64 KiB to 1 GiB");
        }
        const StandardDescriptorGuard standard_descriptors;
        ASSIGN_OR_RETURN(const std::string path,
                         AbsolutePath(options.env, directory));
        auto log = std::make_unique<wal::ProgramLog>(path, options);
        RETURN_IF_ERROR(log->Open());
        return log;
      });
}

}  // namespace strata
