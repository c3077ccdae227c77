#include "raft/shell/log_writer.h"

#include <algorithm>
#include <utility>

#include "base/loop/run_and_wait.h"
#include "base/shortage.h"

namespace strata::raft {
namespace {

constexpr Duration kFullDiskRetry = std::chrono::milliseconds(500);

}  // namespace

LogBatch::LogBatch(const Output& output)
    : sequence(output.sequence),
      must_sync(output.must_sync),
      hard_state(output.hard_state) {
  if (output.snapshot.has_value()) {
    const SnapshotMetadata& metadata = output.snapshot->metadata;
    snapshot = snapshot::RaftSnapshot{.index = metadata.index,
                                      .term = metadata.term,
                                      .conf_state = metadata.conf_state,
                                      .data = output.snapshot->data};
  }
  records.reserve(output.entries.size());
  size_t size = 0;
  for (const Entry& entry : output.entries)
    size += kMaxEntryHeadBytes + entry.data.size();
  bytes.reserve(size);
  for (const Entry& entry : output.entries) {
    AppendEntry(&bytes, entry);
    records.push_back(
        {.index = entry.index, .term = entry.term, .end = bytes.size()});
  }
}

LogWriter::LogWriter(std::unique_ptr<Wal> wal, Options options)
    : options_(std::move(options)),
      wal_(std::move(wal)),
      written_index_(options_.last_index),
      written_state_(options_.hard_state),
      last_index_(options_.last_index),
      state_(options_.hard_state) {}

void LogWriter::Write(LogBatch batch) {
  {
    const MutexLock lock(&mutex_);
    if (!batch.must_sync) return Gather(std::move(batch));
    if (!waiting_since_) waiting_since_ = options_.node->Now();
    queue_.push_back(std::move(batch));
    if (std::exchange(posted_, true)) return;
  }
  options_.log->Post([this] { Run(); });
}

// Queues `batch`. A batch that needs no sync has only a commit index, which the
// next batch supersedes. So such a batch is replaced, which bounds the queue.
void LogWriter::Gather(LogBatch batch) {
  if (!queue_.empty() && !queue_.back().must_sync) queue_.pop_back();
  queue_.push_back(std::move(batch));
}

void LogWriter::SyncIdleCommit() {
  {
    const MutexLock lock(&mutex_);
    if (waiting_since_ || queue_.empty()) return;
    LogBatch& batch = queue_.back();
    if (std::exchange(idle_, batch.sequence) != batch.sequence) return;
    batch.must_sync = true;
    waiting_since_ = options_.node->Now();
    if (std::exchange(posted_, true)) return;
  }
  options_.log->Post([this] { Run(); });
}

Duration LogWriter::Waiting() const {
  const MutexLock lock(&mutex_);
  if (!waiting_since_) return Duration::zero();
  return options_.node->Now() - *waiting_since_;
}

void LogWriter::Run(uint64_t max_bytes) {
  {
    const MutexLock lock(&mutex_);
    posted_ = false;
    auto end = queue_.begin();
    for (uint64_t bytes = 0; end != queue_.end() && bytes < max_bytes; ++end) {
      bytes += end->bytes.size();
      writing_.push_back(std::move(*end));
    }
    queue_.erase(queue_.begin(), end);
  }
  if (writing_.empty() || retrying_ || !failed_.ok()) return;
  const OutputSequence last = writing_.back().sequence;
  if (const Status status = WriteAll(); !status.ok()) return TryAgain(status);
  writing_.clear();
  SetBlocked(false);
  bool again = false;
  {
    const MutexLock lock(&mutex_);
    waiting_since_.reset();
    for (const LogBatch& batch : queue_) {
      if (batch.must_sync) waiting_since_ = options_.node->Now();
    }
    again = waiting_since_.has_value() && !std::exchange(posted_, true);
  }
  if (again) options_.log->Post([this] { Run(); });
  options_.persisted(last);
}

// Batches that need no sync are only buffered, and go out with the next write.
Status LogWriter::WriteAll() {
  const Time began = options_.log->Now();
  bool sync = false;
  for (const LogBatch& batch : writing_) {
    if (batch.snapshot) RETURN_IF_ERROR(SaveSnapshot(*batch.snapshot));
  }
  // Start from the last successful write, because the WAL drops everything that
  // a failed write had appended.
  last_index_ = written_index_;
  state_ = written_state_;
  for (const LogBatch& batch : writing_) {
    Append(batch);
    sync = sync || batch.must_sync;
  }
  if (sync) {
    RETURN_IF_ERROR(wal_->Sync());
    options_.counters->log_sync.AddSeconds(options_.log->Now() - began);
    options_.counters->log_bytes.store(wal_->GetStats().bytes_written,
                                       std::memory_order_relaxed);
  }
  written_index_ = last_index_;
  written_state_ = state_;
  return Status::Ok();
}

Status LogWriter::SaveSnapshot(const snapshot::RaftSnapshot& snapshot) {
  const Time began = options_.log->Now();
  RETURN_IF_ERROR(
      snapshot::WriteSnapFile(options_.env, options_.snap_directory, snapshot));
  const Duration took = options_.log->Now() - began;
  options_.counters->snap_write.AddSeconds(took);
  options_.counters->snap_save.AddSeconds(took);
  return Status::Ok();
}

// Writes the commit index, capped to the existing log, before the new entries:
// no entry may be durable without the commit index that preceded it.
void LogWriter::Append(const LogBatch& batch) {
  if (batch.snapshot) {
    WalSnapshot record{.index = batch.snapshot->index,
                       .term = batch.snapshot->term};
    if (options_.conf_state_in_log) {
      record.conf_state = batch.snapshot->conf_state;
    }
    wal_->AppendSnapshot(record);
    last_index_ = std::max(last_index_, record.index);
  }
  if (batch.hard_state) state_ = *batch.hard_state;
  // The commit index must not cover the entries that this batch replaces.
  AppendState(batch.records.empty()
                  ? last_index_
                  : std::min(last_index_, batch.records.front().index - 1));
  size_t begin = 0;
  for (const LogBatch::Record& record : batch.records) {
    wal_->AppendEncoded(
        record.index, record.term,
        std::string_view(batch.bytes).substr(begin, record.end - begin));
    begin = record.end;
    last_index_ = record.index;
  }
  AppendState(last_index_);
}

// Appends the hard state, with its commit index capped at `end`.
void LogWriter::AppendState(LogIndex end) {
  HardState state = state_;
  state.commit = std::min(state.commit, end);
  wal_->AppendHardState(state);
}

// On a full disk the WAL drops the whole write, so all of it is retried.
void LogWriter::TryAgain(const Status& status) {
  if (status.code() != Code::kResourceExhausted) return Fail(status);
  options_.logger->Warn(IsShortage(status)
                            ? "cannot write the WAL; will try again"
                            : "the WAL disk is full; will try again",
                        {{"error", status}});
  SetBlocked(true);
  retrying_ = true;
  options_.log->After(kFullDiskRetry, [this] {
    retrying_ = false;
    Run();
  });
}

void LogWriter::SetBlocked(bool blocked) {
  if (std::exchange(blocked_, blocked) == blocked) return;
  if (options_.blocked != nullptr) options_.blocked(blocked);
}

void LogWriter::Fail(const Status& status) {
  failed_ = status;
  options_.node->Post([this, status] { options_.failed(status); });
}

void LogWriter::SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                              uint64_t keep, std::function<void(Status)> done) {
  options_.log->Post([this, snapshot, release, keep, done = std::move(done)] {
    Run(/*max_bytes=*/UINT64_MAX);  // a commit index may be queued
    Status status = failed_;
    if (status.ok() && !writing_.empty()) {
      status = ResourceExhaustedError("the WAL disk is full");
    }
    if (status.ok()) {
      // A restart uses the snapshot's record only if the commit index in the
      // log covers it. So write the hard state first: the one that this member
      // started with may not be in the log yet.
      AppendState(last_index_);
      wal_->AppendSnapshot(snapshot);
      status = wal_->Sync();
      if (status.ok()) {
        status = wal_->ReleaseTo(release, keep);
      } else if (status.code() != Code::kResourceExhausted) {
        Fail(status);
      }
    }
    options_.node->Post([done, status] { done(status); });
  });
}

Status LogWriter::Stop() {
  Status status;
  RunAndWait(options_.log, [&] {
    Run(/*max_bytes=*/UINT64_MAX);
    if (failed_.ok()) failed_ = wal_->Sync();
    status = failed_;
    // Setting failed_ prevents all further writes.
    if (failed_.ok()) {
      failed_ =
          UnavailableError("the log is closed").WithReason(Reason::kStopped);
    }
  });
  // An earlier Run may have posted another Run behind the task above, so wait
  // for that one too.
  RunAndWait(options_.log, [] {});
  return status;
}

}  // namespace strata::raft
