#include "library/db/undo/applier.h"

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
#include "library/db/undo/key_rules.h"
#include "library/db/undo/purge_check.h"

namespace strata::undo {
namespace {

// The wait before a change with Change::pause.
constexpr Duration kOwnerPause = std::chrono::milliseconds(500);
// The least time between two changes with Change::alone. Kubernetes' API server
// closes a watch whose reader falls behind by as few as ten objects.
constexpr Duration kObjectInterval = std::chrono::milliseconds(5);
// How often one batch may fail. After a failure, at least one of its keys is
// normally found to be in conflict and left out, so this is seldom reached.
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

// Returns a transaction that makes the pending writes, if all their keys are
// still as the plan saw them. A write whose deadline has passed since then is
// left out, and marked as expired.
TxnRequest GuardedTxn(Batch batch, int64_t now) {
  TxnRequest request;
  for (Write& write : batch) {
    if (!write.pending()) continue;
    const ChangeView change = ChangeView::Of(write.change);
    if (change.HasExpired(now)) {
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
    request.success.emplace_back(change.ToPut(now));
  }
  return request;
}

class Applier {
 public:
  Applier(Db* db, Job* job, const ApplyOptions& options)
      : db_(*db), job_(*job), options_(options) {}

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
      Write& write = queue_.back();
      if (write.pending() && write.bytes() > options_.max_change_bytes)
        write.fate = Fate::kTooLarge;
      bytes += write.bytes();
    }
    return Status::Ok();
  }

  // The limits only shrink during a run, and a resumed run begins with the
  // original ones. So its first batch includes every write that was in flight
  // at the interruption, and only that batch is in doubt.
  Batch NextBatch() {
    size_t count = 1;
    for (size_t bytes = queue_[0].bytes();
         count < std::min(queue_.size(), max_ops_); ++count) {
      bytes += queue_[count].bytes();
      const Change& change = queue_[count].change;
      if (bytes > max_bytes_ || change.alone || change.pause) break;
    }
    return Batch(queue_).first(count);
  }

  // Sends the batch once. If the store refuses it, this marks the writes that
  // were the cause, or lowers a limit, and Run then tries again.
  Status Step(Batch batch) {
    if (in_doubt_) {
      const Batch doubtful = queue_in_doubt_ ? Batch(queue_) : batch;
      RETURN_IF_ERROR(CheckGuards(doubtful));
      RETURN_IF_ERROR(CheckHistory(doubtful));
      in_doubt_ = queue_in_doubt_ = false;
    }
    if (options_.past != Revision()) RETURN_IF_ERROR(CheckPurges(batch));
    if (options_.deletes_depend) HoldBackDeletes(batch);
    const TxnRequest request = GuardedTxn(batch, SystemWallNow());
    if (request.success.empty()) return Commit(batch);
    Pace(&batch.front().change);
    const auto response = db_.Txn(request);
    if (!response.ok()) return HandleError(batch, response.status());
    if (!response->succeeded) return Retry(CheckGuards(batch));
    checkpoint_.known_revision = response->revision.value();
    for (Write& write : batch) {
      if (write.pending()) write.fate = Fate::kWritten;
    }
    return Commit(batch);
  }

  void Pace(Change* first) {
    if (std::exchange(first->pause, false)) SleepFor(kOwnerPause);
    if (!first->alone) return;
    const Duration early = next_object_ - MonotonicNow();
    if (early > Duration::zero()) SleepFor(early);
    next_object_ = MonotonicNow() + kObjectInterval;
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

  // `checked` is the result of looking for the cause of a failed transaction.
  // That search finds nothing if another client has created a key and deleted
  // it again. Such a client could do so forever, so the attempts are limited.
  Status Retry(const Status& checked) {
    RETURN_IF_ERROR(checked);
    if (++failures_ <= kMaxFailures) return Status::Ok();
    return Status(Code::kAborted, "the keys keep changing; stop their writers");
  }

  Status CheckGuards(Batch batch) {
    for (Write& write : batch) {
      if (!write.pending()) continue;
      ASSIGN_OR_RETURN(write.fate, CurrentFate(&db_, write.change));
      if (write.fate != Fate::kConflict) continue;
      ASSIGN_OR_RETURN(write.fate, job_.Reconsider(&write.change));
    }
    return Status::Ok();
  }

  // Marks the puts whose values were purged after the plan was made. That costs
  // a call for each key once the store has compacted. So it is skipped if the
  // store has never had a purge, or cannot tell, as etcd cannot.
  Status CheckPurges(Batch batch) {
    const StatusOr<Revision> purged = db_.PurgedRevision();
    if (!purged.ok() || *purged == Revision()) return Status::Ok();
    PurgeCheck purges(&db_, options_.planned);
    for (Write& write : batch) {
      if (!write.pending() || !IsPut(write.change.action)) continue;
      Status known = purges.Check(write.change.key, options_.past);
      if (known.ok()) continue;
      if (known.code() != Code::kAborted) return known;
      write.fate = Fate::kConflict;
    }
    return Status::Ok();
  }

  void HoldBackDeletes(Batch batch) const {
    Checkpoint counts = checkpoint_;
    for (const Write& write : batch) counts.Count(write.change, write.fate);
    if (counts.conflicts + counts.too_large == 0) return;
    for (Write& write : batch) {
      if (write.pending() && write.change.action == Action::kDelete)
        write.fate = Fate::kHeldBack;
    }
  }

  Status CheckLeases(Batch batch) {
    std::map<int64_t, bool> exists;
    for (Write& write : batch) {
      const int64_t lease = write.change.lease;
      if (!write.pending() || lease == 0) continue;
      if (!exists.contains(lease)) {
        ASSIGN_OR_RETURN(exists[lease], HasLease(db_, lease));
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
      checkpoint_.Count(write.change, write.fate);
    }
    checkpoint_.next = batch.back().end;
    queue_.erase(queue_.begin(), queue_.begin() + std::ssize(batch));
    failures_ = 0;
    return job_.Save(checkpoint_);
  }

  Db& db_;
  Job& job_;
  const ApplyOptions& options_;
  Checkpoint checkpoint_ = options_.checkpoint;
  std::vector<Write> queue_;  // read from the job, and not yet reported
  size_t max_ops_ = options_.max_ops;
  size_t max_bytes_ = options_.max_bytes;
  // The next batch may have been applied already.
  bool in_doubt_ = options_.resumed;
  bool queue_in_doubt_ = options_.resumed && options_.resumes_larger_batch;
  size_t failures_ = 0;  // of the next batch
  Duration next_object_ = Duration::zero();
};

}  // namespace

StatusOr<Fate> CurrentFate(Db* db, const Change& change) {
  ASSIGN_OR_RETURN(const auto now, db->Get(change.key));
  if ((now ? (*now)->mod_revision.value() : 0) == change.guard)
    return Fate::kPending;
  if (change.action == Action::kDelete)
    return now ? Fate::kConflict : Fate::kWritten;
  if (!now || (*now)->value != change.value ||
      (*now)->lease.value() != change.lease)
    return Fate::kConflict;
  // A restored deadline is later by the time that its put took, so only its
  // presence is compared.
  ASSIGN_OR_RETURN(const Deadlines deadlines,
                   DeadlinesIn(db->NewView(), {change.key}));
  return deadlines.empty() == (change.deadline == 0) ? Fate::kWritten
                                                     : Fate::kConflict;
}

Status ApplyChanges(Db* db, Job* job, const ApplyOptions& options) {
  return Applier(db, job, options).Run();
}

}  // namespace strata::undo
