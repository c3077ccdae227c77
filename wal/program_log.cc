// Implements strata/wal.h on top of Wal. Each of the program's records is
// stored as a Raft entry of term 1. DropBefore writes a snapshot record at the
// last dropped position.

#include <algorithm>
#include <exception>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/host/descriptors.h"
#include "base/host/fault_domain.h"
#include "base/limits.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "strata/wal.h"
#include "wal/kinds.h"
#include "wal/newest_snapshot.h"
#include "wal/reader.h"
#include "wal/wal.h"

namespace strata::wal {
namespace {

constexpr Term kOnlyTerm(1);
// The segments have a folder of their own, because one rename creates a log.
// The program's directory may be a mount point or a link, which cannot be
// renamed.
constexpr char kLogFolder[] = "wal";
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

// Creates the directory for a new log, or checks that it is empty. It may
// contain lost+found, and the temporary folder of an interrupted creation.
Status MakeEmptyDirectory(Env* env, const std::string& path) {
  RETURN_IF_ERROR(env->MakeDirs(path));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(path));
  for (const std::string& name : names) {
    if (name == "lost+found" || name == std::string(kLogFolder) + ".tmp")
      continue;
    if (name == kLogFolder) {
      return DataLossError(JoinPath(path, name) + " has no log segment")
          .WithReason(Reason::kLogSegmentMissing);
    }
    return FailedPreconditionError(path + " has no log, but " +
                                   Printable(name) +
                                   "; choose an empty directory")
        .WithReason(Reason::kDirectoryNotEmpty);
  }
  return Status::Ok();
}

// Encoded entries that wait for a Sync.
struct Buffer {
  std::string bytes;
  std::vector<size_t> ends;
};

class ProgramLog final : public WriteAheadLog {
 public:
  ProgramLog(const std::string& directory, const WriteAheadLogOptions& options)
      : directory_(JoinPath(directory, kLogFolder)), options_(options) {}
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
  StatusOr<uint64_t> Add(std::string_view record);
  Status Commit(uint64_t drop_before);
  Status Write(uint64_t position, uint64_t drop_before);
  StatusOr<std::vector<Segment>> OpenFrom(uint64_t position, uint64_t* end);
  Status OutOfRange(uint64_t position) const REQUIRES(mutex_);

  const std::string directory_;
  const WriteAheadLogOptions options_;
  std::string torn_end_;
  std::unique_ptr<Loop> background_;  // outlives wal_

  // These belong to the thread that has set `is_writing_`.
  std::unique_ptr<Wal> wal_;
  Buffer writing_;

  mutable Mutex mutex_;
  CondVar written_;
  Buffer waiting_ GUARDED_BY(mutex_);
  uint64_t first_ GUARDED_BY(mutex_) = 1;
  uint64_t next_ GUARDED_BY(mutex_) = 1;
  uint64_t first_unsynced_ GUARDED_BY(mutex_) = 1;
  bool is_writing_ GUARDED_BY(mutex_) = false;
  Status failure_ GUARDED_BY(mutex_);
};

Status ProgramLog::Open() {
  Env* const env = options_.env;
  WalOptions options = {.segment_bytes = options_.segment_bytes};
  if (!Wal::Exists(env, directory_)) {
    RETURN_IF_ERROR(MakeEmptyDirectory(env, DirName(directory_)));
    // The log is opened again, so that of two processes that create it at
    // once, only one gets its lock.
    RETURN_IF_ERROR(
        Wal::Create(env, directory_, kProgramLog, options, options_.logger)
            .status());
  }
  background_ = NewThreadedLoop("wal-background");
  options.background = background_.get();
  options.filter = {.needed = [](const raft::Entry&) { return false; },
                    .at_any_index = true};
  options.accept = [this](const WalContent& content) {
    if (content.metadata == kProgramLog) return Status::Ok();
    return FailedPreconditionError(
        directory_ +
        " is the log of a store or of a Raft group; choose "
        "another directory");
  };
  WalSnapshot start;
  WalContent content;
  ASSIGN_OR_RETURN(
      wal_, OpenAtNewestSnapshot(env, directory_, options, options_.logger,
                                 &start, &content));
  torn_end_ = content.cut_tail.value_or("");
  const MutexLock lock(&mutex_);
  first_ = start.index.value() + 1;
  next_ = first_unsynced_ = content.entries.empty()
                                ? first_
                                : content.entries.back().index.value() + 1;
  return Status::Ok();
}

StatusOr<uint64_t> ProgramLog::Add(std::string_view record) {
  if (record.size() > kMaxRecordBytes) {
    return InvalidArgumentError("a record has " +
                                std::to_string(record.size()) +
                                " bytes, but the limit is 64 MiB");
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

// Makes the appended records durable, as a group commit. The first caller
// writes all buffered records. Concurrent callers sleep, and then either find
// their records durable, or one of them writes the next batch.
Status ProgramLog::Commit(uint64_t drop_before) {
  MutexLock lock(&mutex_);
  const uint64_t end = next_;
  const auto is_done = [&]() REQUIRES(mutex_) {
    return !failure_.ok() || (first_unsynced_ >= end && first_ >= drop_before);
  };
  while (!is_done() && is_writing_) written_.Wait(&mutex_);
  if (is_done()) return failure_;
  is_writing_ = true;
  std::swap(waiting_, writing_);
  const uint64_t position = first_unsynced_;
  if (drop_before <= first_) drop_before = 0;
  lock.Unlock();
  Status status =
      WithoutExceptions([&] { return Write(position, drop_before); });
  lock.Lock();
  if (status.ok()) {
    first_unsynced_ += writing_.ends.size();
    first_ = std::max(first_, drop_before);
  }
  failure_ = std::move(status);
  writing_.bytes.clear();
  writing_.ends.clear();
  is_writing_ = false;
  written_.NotifyAll();
  return failure_;
}

Status ProgramLog::Write(uint64_t position, uint64_t drop_before) {
  size_t begin = 0;
  for (const size_t end : writing_.ends) {
    wal_->AppendEncoded(
        LogIndex(position++), kOnlyTerm,
        std::string_view(writing_.bytes).substr(begin, end - begin));
    begin = end;
  }
  if (drop_before == 0) return wal_->Sync();
  // Recovery ignores a snapshot record beyond the log's commit index, so a
  // commit index that covers it is written too.
  const LogIndex dropped(drop_before - 1);
  wal_->AppendHardState({.term = kOnlyTerm, .commit = dropped});
  wal_->AppendSnapshot({.index = dropped, .term = kOnlyTerm});
  RETURN_IF_ERROR(wal_->Sync());
  return wal_->ReleaseTo(dropped, /*keep=*/1);
}

Status ProgramLog::OutOfRange(uint64_t position) const {
  return OutOfRangeError("position " + std::to_string(position) +
                         " is not in the log, which begins at " +
                         std::to_string(first_) + " and continues at " +
                         std::to_string(next_));
}

Status ProgramLog::DropBefore(uint64_t position) {
  return WithoutExceptions([&] {
    MutexLock lock(&mutex_);
    if (position > next_) return OutOfRange(position);
    lock.Unlock();
    return Commit(position);
  });
}

// Opens the segments that have the records from `position` on. DropBefore
// cannot begin to delete them while the mutex is held, and an open file stays
// readable after it is deleted.
StatusOr<std::vector<Segment>> ProgramLog::OpenFrom(uint64_t position,
                                                    uint64_t* end) {
  RETURN_IF_ERROR(Commit(/*drop_before=*/0));
  const MutexLock lock(&mutex_);
  while (is_writing_) written_.Wait(&mutex_);
  if (position < first_ || position > next_) return OutOfRange(position);
  *end = first_unsynced_;
  ASSIGN_OR_RETURN(auto names, ListSegments(options_.env, directory_));
  ASSIGN_OR_RETURN(names,
                   SelectSegments(names, directory_, LogIndex(position)));
  return OpenSegments(options_.env, directory_, names, OpenMode::kReadOnly);
}

// An exception from `visit` is the program's own, and passes through.
Status ProgramLog::Replay(uint64_t position, const Visitor& visit) {
  uint64_t end = 0;
  ASSIGN_OR_RETURN(auto segments,
                   WithoutExceptions([&] { return OpenFrom(position, &end); }));
  WalReader reader(std::move(segments));
  const auto read = [&]() -> StatusOr<raft::Entry> {
    while (reader.Next()) {
      if (reader.record().type == RecordType::kEntry)
        return raft::DecodeEntry(reader.record().data);
    }
    RETURN_IF_ERROR(reader.status());
    return DataLossError(reader.path() + " offset " +
                         std::to_string(reader.offset()) + ": record " +
                         std::to_string(position) + " is missing");
  };
  while (position < end) {
    ASSIGN_OR_RETURN(const raft::Entry entry, WithoutExceptions(read));
    if (entry.index.value() == position)
      RETURN_IF_ERROR(visit(position++, entry.data));
  }
  return Status::Ok();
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
