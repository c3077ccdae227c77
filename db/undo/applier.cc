#include "db/undo/applier.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/host/threads.h"
#include "base/limits.h"

namespace strata::undo {
namespace {

constexpr Duration kOwnerPause = std::chrono::milliseconds(500);
// Each failure of a transaction normally settles one of its keys.
constexpr size_t kMaxFailures = 2 * limits::kMaxTxnOps;

struct Write {
  Change change = {};
  uint64_t end = 0;  // Job::position after it
  Fate fate = Fate::kPending;

  bool pending() const { return fate == Fate::kPending; }
  // An estimate of its share of a request.
  size_t bytes() const {
    return 2 * change.key.size() + change.value.size() + 48;
  }
};

using Batch = std::span<Write>;

// Settles the writes whose deadlines have passed since the plan was made.
TxnRequest GuardedTxn(Batch batch, int64_t now) {
  TxnRequest request;
  for (Write& write : batch) {
    if (!write.pending()) continue;
    const Change& change = write.change;
    if (change.deadline != 0 && change.deadline <= now) {
      write.fate = Fate::kExpired;
      continue;
    }
    request.compare.push_back({.range = {.key = change.key},
                               .target = CompareTarget::kMod,
                               .number = change.guard});
    if (change.action == Action::kDelete) {
      request.success.emplace_back(
          DeleteRangeRequest{.range = {.key = change.key}});
      continue;
    }
    PutRequest put = {.key = change.key,
                      .value = change.value,
                      .lease = LeaseId(change.lease)};
    if (change.deadline != 0) put.ttl = Duration(change.deadline - now);
    request.success.emplace_back(put);
  }
  return request;
}

Fate FateGiven(const Change& change, const std::optional<Record>& now) {
  if ((now ? (*now)->mod_revision.value() : 0) == change.guard)
    return Fate::kPending;
  const bool as_planned = change.action == Action::kDelete
                              ? !now.has_value()
                              : now && (*now)->value == change.value &&
                                    (*now)->lease.value() == change.lease;
  return as_planned ? Fate::kWritten : Fate::kConflict;
}

class Applier {
 public:
  Applier(Job* job, const ApplyOptions& options)
      : job_(*job), options_(options) {}

  Status Run() {
    for (bool healthy = true;;) {
      RETURN_IF_ERROR(Fill());
      if (queue_.empty()) break;
      Status status = Step(NextBatch());
      const bool first = std::exchange(healthy, status.ok());
      if (!healthy && (!options_.retry || !options_.retry(status, first)))
        return status;
    }
    checkpoint_.next = job_.position();
    return job_.Save(checkpoint_);
  }

 private:
  // Reads at least one batch into the queue, if the plan has that many.
  Status Fill() {
    size_t bytes = 0;
    for (const Write& write : queue_) bytes += write.bytes();
    while (queue_.size() < max_ops_ && bytes < max_bytes_) {
      ASSIGN_OR_RETURN(std::optional<Change> next, job_.Next());
      if (!next.has_value()) break;
      Change& change = *next;
      if (!IsWrite(change.action) && !IsLeftDifferent(change)) continue;
      const Fate fate = IsWrite(change.action)              ? Fate::kPending
                        : change.action == Action::kExpired ? Fate::kExpired
                                                            : Fate::kLeaseGone;
      queue_.push_back(
          {.change = std::move(change), .end = job_.position(), .fate = fate});
      bytes += queue_.back().bytes();
    }
    return Status::Ok();
  }

  // The limits only shrink, so the first batch after a restart includes the one
  // that was in flight.
  Batch NextBatch() {
    size_t count = 1;
    for (size_t bytes = queue_[0].bytes();
         count < std::min(queue_.size(), max_ops_); ++count) {
      bytes += queue_[count].bytes();
      if (bytes > max_bytes_ || queue_[count].change.pause) break;
    }
    return Batch(queue_).first(count);
  }

  // Commits the batch, or learns something that the next attempt needs.
  Status Step(Batch batch) {
    if (in_doubt_) {
      RETURN_IF_ERROR(CheckGuards(batch));
      RETURN_IF_ERROR(CheckHistory(batch));
      in_doubt_ = false;
    }
    const TxnRequest request = GuardedTxn(batch, options_.clock->WallNow());
    if (request.success.empty()) return Commit(batch);
    if (std::exchange(batch.front().change.pause, false)) {
      SleepFor(kOwnerPause);
    }
    const auto response = job_.Txn(request);
    if (!response.ok()) return HandleError(batch, response.status());
    if (!response->succeeded) return Retry(CheckGuards(batch));
    checkpoint_.known_revision = response->revision.value();
    for (Write& write : batch) {
      if (write.pending()) write.fate = Fate::kWritten;
    }
    return Commit(batch);
  }

  // A server does not publish its limits, so they are learned from its errors.
  Status HandleError(Batch batch, const Status& error) {
    if (error.reason() == Reason::kTooManyOps && batch.size() > 1) {
      max_ops_ = batch.size() > limits::kMaxTxnOps ? limits::kMaxTxnOps
                                                   : batch.size() / 2;
      return Status::Ok();
    }
    if (error.reason() == Reason::kRequestTooLarge ||
        error.reason() == Reason::kResponseTooLarge) {
      size_t bytes = 0;
      for (const Write& write : batch) bytes += write.bytes();
      if (batch.size() > 1) max_bytes_ = bytes / 2;
      if (batch.size() == 1) batch.front().fate = Fate::kTooLarge;
      return Status::Ok();
    }
    if (error.reason() == Reason::kLeaseNotFound) {
      return Retry(CheckLeases(batch));
    }
    in_doubt_ = true;
    return error;
  }

  // A check normally finds why the transaction failed. It does not if a key was
  // created and deleted again, which must not repeat forever.
  Status Retry(const Status& checked) {
    RETURN_IF_ERROR(checked);
    if (++failures_ <= kMaxFailures) return Status::Ok();
    return Status(Code::kAborted, "the keys keep changing; stop their writers");
  }

  Status CheckGuards(Batch batch) {
    for (Write& write : batch) {
      if (!write.pending()) continue;
      ASSIGN_OR_RETURN(const auto now, job_.Get(write.change.key));
      write.fate = FateGiven(write.change, now);
      if (write.fate != Fate::kWritten || !now) continue;
      // A restored deadline is later by the time that its put took, so only its
      // presence is compared.
      ASSIGN_OR_RETURN(const bool expires, job_.HasDeadline(write.change.key));
      if (expires != (write.change.deadline != 0)) {
        write.fate = Fate::kConflict;
      }
    }
    return Status::Ok();
  }

  Status CheckLeases(Batch batch) {
    std::map<int64_t, bool> exists;
    for (Write& write : batch) {
      const int64_t lease = write.change.lease;
      if (!write.pending() || lease == 0) continue;
      if (!exists.contains(lease)) {
        ASSIGN_OR_RETURN(exists[lease], job_.HasLease(lease));
      }
      if (!exists[lease]) write.fate = Fate::kLeaseGone;
    }
    return Status::Ok();
  }

  // If a transaction with an unknown result created a key, and a client has
  // deleted it since, its guard holds again. Only the history shows that.
  Status CheckHistory(Batch batch) {
    const auto is_absent = [](const Write& write) {
      return write.pending() && write.change.guard == 0;
    };
    std::vector<std::string> keys;
    for (const Write& write : batch) {
      if (is_absent(write)) keys.push_back(write.change.key);
    }
    if (keys.empty()) return Status::Ok();
    std::set<std::string> touched;
    ASSIGN_OR_RETURN(
        const bool known,
        options_.find_written(keys, checkpoint_.known_revision, &touched));
    for (Write& write : batch) {
      if (!is_absent(write)) continue;
      if (!known) write.fate = Fate::kUnknown;
      if (touched.contains(write.change.key)) write.fate = Fate::kConflict;
    }
    return Status::Ok();
  }

  Status Commit(Batch batch) {
    for (const Write& write : batch) {
      job_.Report(write.change, write.fate);
      const bool ended =
          write.fate == Fate::kLeaseGone || write.fate == Fate::kExpired;
      if (ended && write.change.guard == 0) continue;  // it is rightly absent
      ++(write.fate == Fate::kWritten    ? checkpoint_.written
         : write.fate == Fate::kTooLarge ? checkpoint_.too_large
         : ended                         ? checkpoint_.expired
                                         : checkpoint_.conflicts);
    }
    checkpoint_.next = batch.back().end;
    queue_.erase(queue_.begin(), queue_.begin() + std::ssize(batch));
    failures_ = 0;
    return job_.Save(checkpoint_);
  }

  Job& job_;
  const ApplyOptions& options_;
  Checkpoint checkpoint_ = options_.checkpoint;
  std::vector<Write> queue_;  // read, but not yet behind the checkpoint
  size_t max_ops_ = options_.max_ops;
  size_t max_bytes_ = options_.max_bytes;
  // The next batch may have been applied already.
  bool in_doubt_ = options_.resumed;
  size_t failures_ = 0;  // of the next batch
};

}  // namespace

Status ApplyChanges(Job* job, const ApplyOptions& options) {
  return Applier(job, options).Run();
}

}  // namespace strata::undo
