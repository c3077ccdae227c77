#include "plugins/postgres/log.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

// Read polls, because NOTIFY takes a lock for the whole server and LISTEN does
// not pass a pooler. The pause is a fraction of the time since the last entry.
constexpr Duration kPollPauseMin = std::chrono::milliseconds(2);
constexpr Duration kPollPauseMax = std::chrono::milliseconds(250);
constexpr int kIdleTimePerPause = 8;
// A primary whose standby was promoted may still answer queries, but can prove
// nothing. So LastIndex needs a recent proof even if the log has not grown.
constexpr Duration kProofLifetime = std::chrono::seconds(1);
// PostgreSQL's limit for a value is 1 GiB.
constexpr uint64_t kAppendBytesMax = 1'000'000'000;
constexpr uint64_t kReadBytesMax = 64 << 20;
constexpr size_t kOwnBatchesMax = 4;
constexpr uint64_t kOwnBatchBytesMax = 8 << 20;
// Leaves room for arithmetic in a bigint.
constexpr uint64_t kIndexMax = uint64_t{1} << 62;

// The columns of Statements::read.
enum Column {
  kLastOfLog,
  kMarkedAt,
  kNeedsProof,
  kReadOnly,
  kIndex,
  kAppendedAt,
  kEntry
};
// The columns of Statements::append.
enum AppendColumn { kPrevious, kPreviousAt, kBatchAt, kBatchNeedsProof };

// For statements that begin with the columns of Statements::head. They write
// nothing, so they would succeed on a primary that has been demoted.
StatusOr<Rows> RunOnPrimary(Session* session, const std::string& sql,
                            Parameters parameters) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    STRATA_ASSIGN_OR_RETURN(Rows rows, session->Run(sql, parameters));
    if (rows.Number(0, kReadOnly) == 0) return rows;
    session->Abandon();
  }
  return UnavailableError(
      "the server is read-only; if a pooler or a proxy is in between, point "
      "it to the primary");
}

}  // namespace

Log::Log(Database* database)
    : database_(database),
      sql_(database->sql),
      appender_(database),
      barrier_(database),
      reader_(database),
      pace_(kReadBytesMax) {}

Status Log::Append(std::span<const std::string_view> entries) {
  const std::string array = EncodeByteaArray(entries);
  if (array.size() > kAppendBytesMax) {
    return InvalidArgumentError("a batch of " + std::to_string(array.size()) +
                                " bytes exceeds the limit of 1 GB");
  }
  return WithAppender([&](Session*) { return Write(entries, array); });
}

Status Log::WithAppender(const std::function<Status(Session*)>& work) {
  const std::lock_guard lock(appender_mutex_);
  STRATA_ASSIGN_OR_RETURN(const Expected expected, delivered());
  // New entries may refer to others, which a new primary may lack.
  if (!appender_.IsConnected()) {
    if (Status same = Head(&appender_, expected).status(); !same.ok()) {
      appender_.Close();
      return same;
    }
  }
  return work(&appender_);
}

Status Log::Write(std::span<const std::string_view> entries,
                  const std::string& array) {
  if (!appender_.has_write_function()) {
    appender_.Close();  // a new session may find the tables upgraded
    return FailedPreconditionError(
        "this role cannot call the log's write function; start one instance "
        "as the tables' owner, which adds it, or grant EXECUTE on it");
  }
  const Deadline start = Now();
  const StatusOr<Rows> rows = appender_.Run(sql_.append, {array});
  STRATA_RETURN_IF_ERROR(rows.status());
  if (rows->Number(0, kBatchNeedsProof) != 0 &&
      !appender_.unconfirmed().empty()) {
    return UnconfirmedError(appender_.unconfirmed());
  }
  OwnBatch batch = {
      .previous = {rows->Number(0, kPrevious), rows->Number(0, kPreviousAt)},
      .appended_at = rows->Number(0, kBatchAt),
      .bytes = 0,
      .entries = {}};
  const uint64_t last = batch.previous.index + entries.size();
  Proved(last, start);
  if (!entries.empty() && array.size() <= kOwnBatchBytesMax) {
    uint64_t index = batch.previous.index;
    for (const std::string_view entry : entries) {
      batch.entries.push_back({++index, std::string(entry)});
      batch.bytes += entry.size();
    }
    const std::lock_guard lock(mutex_);
    if (own_.size() == kOwnBatchesMax) own_.pop_front();
    own_.push_back(std::move(batch));
  }
  Announce(last);
  return Status::Ok();
}

StatusOr<Rows> Log::Head(Session* session, const Expected& expected) {
  STRATA_ASSIGN_OR_RETURN(
      Rows rows,
      RunOnPrimary(session, sql_.head, {EncodeBigint(expected.index)}));
  STRATA_RETURN_IF_ERROR(Verify(expected, rows));
  return rows;
}

StatusOr<uint64_t> Log::LastIndex(Session* session) {
  STRATA_ASSIGN_OR_RETURN(const Expected expected, delivered());
  STRATA_ASSIGN_OR_RETURN(Rows rows, Head(session, expected));
  if (rows.Number(0, kLastOfLog) > expected.index) {
    Announce(rows.Number(0, kLastOfLog));
  }
  std::unique_lock lock(mutex_);
  const bool proved = rows.Number(0, kLastOfLog) <= proved_ &&
                      !HasPassed(proved_at_ + kProofLifetime);
  lock.unlock();
  if (rows.Number(0, kNeedsProof) != 0 && !proved) {
    STRATA_ASSIGN_OR_RETURN(rows, Prove(session, expected.index));
    STRATA_RETURN_IF_ERROR(Verify(expected, rows));
    Announce(rows.Number(0, kLastOfLog));
  }
  return rows.Number(0, kLastOfLog);
}

void Log::Close() {
  for (Session* session : {&appender_, &barrier_, &reader_}) session->Close();
}

StatusOr<Rows> Log::Prove(Session* session, uint64_t marked_index) {
  const Deadline start = Now();
  STRATA_ASSIGN_OR_RETURN(
      Rows rows,
      RunOnPrimary(session, sql_.prove, {EncodeBigint(marked_index)}));
  if (!session->unconfirmed().empty())
    return UnconfirmedError(session->unconfirmed());
  Proved(rows.Number(0, kLastOfLog), start);
  return rows;
}

void Log::Proved(uint64_t index, Deadline start) {
  const std::lock_guard lock(mutex_);
  // The later transaction counts, as a failover may have shortened the log.
  if (start < proved_at_) return;
  proved_ = index;
  proved_at_ = start;
}

void Log::Announce(uint64_t last) {
  {
    const std::lock_guard lock(mutex_);
    announced_ = std::max(announced_, last);
  }
  grown_.Set();
}

StatusOr<Log::Expected> Log::delivered() {
  const std::lock_guard lock(mutex_);
  if (!loss_.ok()) return loss_;
  return Expected{delivered_, rewinds_};
}

Status Log::Verify(const Expected& expected, const Rows& rows) {
  const bool replaced = !rows.IsNull(0, kMarkedAt) &&
                        rows.Number(0, kMarkedAt) != expected.appended_at;
  if (!replaced && rows.Number(0, kLastOfLog) >= expected.index) {
    return Status::Ok();
  }
  const std::lock_guard lock(mutex_);
  if (expected.rewinds != rewinds_) {
    return UnavailableError("the database has failed over during the call");
  }
  loss_ = DataLossError(
      "the database has lost committed entry " +
      std::to_string(expected.index) +
      ", probably in an asynchronous failover or a restore; to continue "
      "without the lost writes, restart every instance with an empty "
      "directory");
  grown_.Set();
  return loss_;
}

StatusOr<Log::Entries> Log::Read(uint64_t after, uint64_t max_bytes,
                                 Duration wait) {
  if (reported_loss_) Rewind(after);
  StatusOr<Entries> entries = Poll(after, max_bytes, wait);
  reported_loss_ = entries.status().code() == Code::kDataLoss;
  return entries;
}

void Log::Rewind(uint64_t after) {
  const std::lock_guard lock(mutex_);
  if (loss_.ok() || after >= delivered_.index) return;
  loss_ = Status::Ok();
  ++rewinds_;
  delivered_ = {};
  announced_ = proved_ = 0;
  proved_at_ = Now();  // no proof from the old primary counts
  own_.clear();
  recent_ = {};
}

StatusOr<Log::Entries> Log::Poll(uint64_t after, uint64_t max_bytes,
                                 Duration wait) {
  STRATA_RETURN_IF_ERROR(grown_.status());
  if (database_->stop.IsSet()) return StoppedError();
  const Deadline deadline = DeadlineAfter(wait);
  for (bool queried = false;;) {
    STRATA_RETURN_IF_ERROR(delivered().status());
    if (auto recalled = Recall(after, max_bytes)) return *std::move(recalled);
    if (auto own = TakeOwn(after, max_bytes)) return *std::move(own);
    if (IsQueryDue(after) || (!queried && HasPassed(deadline))) {
      STRATA_ASSIGN_OR_RETURN(Entries entries, Query(after, max_bytes));
      if (!entries.empty()) return entries;
      queried = true;
    }
    if (queried && HasPassed(deadline)) return Entries();
    const Wakeup wakeup = Await(grown_.descriptor(), false, database_->stop,
                                std::min(deadline, NextPoll()));
    if (wakeup == Wakeup::kStopped) return StoppedError();
    if (wakeup == Wakeup::kReady) grown_.Clear();
  }
}

std::optional<Log::Entries> Log::Recall(uint64_t after, uint64_t max_bytes) {
  for (const Replication::Entry& entry : recent_) {
    if (entry.index != 0 && entry.index == after + 1 &&
        entry.bytes.size() >= max_bytes) {
      return Entries{entry};
    }
  }
  return std::nullopt;
}

std::optional<Log::Entries> Log::TakeOwn(uint64_t after, uint64_t max_bytes) {
  std::unique_lock lock(mutex_);
  while (!own_.empty() && own_.front().previous.index < delivered_.index) {
    own_.pop_front();
  }
  if (own_.empty() || after != delivered_.index ||
      own_.front().previous != delivered_ || own_.front().bytes > max_bytes) {
    return std::nullopt;
  }
  OwnBatch batch = std::move(own_.front());
  own_.pop_front();
  lock.unlock();
  polled_at_ = Now();
  Deliver(batch.entries, batch.appended_at);
  return std::move(batch.entries);
}

bool Log::IsQueryDue(uint64_t after) {
  const std::lock_guard lock(mutex_);
  return after < std::max(announced_, delivered_.index) ||
         HasPassed(NextPoll());
}

Deadline Log::NextPoll() const {
  return polled_at_ +
         std::clamp<Duration>((polled_at_ - active_at_) / kIdleTimePerPause,
                              kPollPauseMin, kPollPauseMax);
}

StatusOr<Log::Entries> Log::Query(uint64_t after, uint64_t max_bytes) {
  STRATA_ASSIGN_OR_RETURN(const Expected expected, delivered());
  {
    const std::lock_guard lock(mutex_);
    announced_ = 0;
  }
  polled_at_ = Deadline();  // after an error, the next call queries immediately
  const Deadline start = Now();
  STRATA_ASSIGN_OR_RETURN(
      const Rows rows,
      RunOnPrimary(
          &reader_, sql_.read,
          {EncodeBigint(expected.index),
           EncodeBigint(std::min(after, kIndexMax)),
           EncodeBigint(std::clamp<uint64_t>(max_bytes, 1, pace_.bytes()))}));
  STRATA_RETURN_IF_ERROR(Verify(expected, rows));
  if (rows.IsNull(0, kMarkedAt)) recent_ = {};  // trimmed, and so not checked
  const uint64_t last = rows.Number(0, kLastOfLog);
  Entries entries;
  uint64_t bytes = 0;
  int row = 0;
  for (; row < rows.size() && after < last &&
         rows.Number(row, kIndex) == after + 1;
       ++row) {
    entries.push_back({++after, std::string(rows.Bytes(row, kEntry))});
    bytes += entries.back().bytes.size();
  }
  if (entries.empty() && after < last) return MissingEntryError(after + 1);
  pace_.Record(bytes, start);
  if (!entries.empty()) {
    const uint64_t appended_at = rows.Number(row - 1, kAppendedAt);
    std::unique_lock lock(mutex_);
    const bool proved = after <= std::max(proved_, delivered_.index);
    lock.unlock();
    if (rows.Number(0, kNeedsProof) != 0 && !proved) {
      STRATA_ASSIGN_OR_RETURN(const Rows proof, Prove(&reader_, after));
      // The proof may have run on another server, or after a trim.
      if (proof.Number(0, kMarkedAt) != appended_at) {
        return Query(entries.front().index - 1, max_bytes);
      }
    }
    Deliver(entries, appended_at);
  }
  if (after >= last) polled_at_ = Now();
  return entries;
}

void Log::Deliver(const Entries& entries, uint64_t appended_at) {
  std::unique_lock lock(mutex_);
  const bool is_new = entries.back().index > delivered_.index;
  if (is_new) delivered_ = {entries.back().index, appended_at};
  lock.unlock();
  if (!is_new) return;
  active_at_ = Now();
  recent_[0] = std::exchange(recent_[1], entries.back());
}

Status Log::MissingEntryError(uint64_t index) {
  STRATA_ASSIGN_OR_RETURN(const Rows snapshot,
                          reader_.Run(sql_.newest_snapshot));
  const std::string entry = "entry " + std::to_string(index);
  if (index <= snapshot.Number(0, 0)) {
    return OutOfRangeError(entry + " was trimmed");
  }
  return DataLossError(entry +
                       " was deleted from the table, and no snapshot covers "
                       "it; restore the tables");
}

}  // namespace strata::postgres
