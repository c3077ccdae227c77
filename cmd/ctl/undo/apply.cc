#include "cmd/ctl/undo/apply.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "client/refusals.h"
#include "cmd/ctl/live/patience.h"

namespace strata::ctl::undo {
namespace {

// A third of the default limit on requests, so that other clients' writes do
// not queue behind large entries.
constexpr size_t kTxnBytes = limits::kMaxRequestBytes / 3;
constexpr Duration kOwnerPause = std::chrono::milliseconds(500);
// An outage is given up after this many times --command-timeout.
constexpr int kOutageTimeouts = 4;
// Each failure of a transaction normally settles one of its keys.
constexpr size_t kMaxFailures = 2 * limits::kMaxTxnOps;

struct Write {
  Change change = {};
  uint64_t end = 0;  // of its record in the plan
  Fate fate = Fate::kPending;

  bool pending() const { return fate == Fate::kPending; }
  // An estimate of its share of a request.
  size_t bytes() const {
    return 2 * change.key.size() + change.value.size() + 48;
  }
};

using Batch = std::span<Write>;

// Settles the writes whose deadlines have passed since the plan was made.
etcdserverpb::TxnRequest GuardedTxn(Batch batch) {
  const Duration now = std::chrono::system_clock::now().time_since_epoch();
  etcdserverpb::TxnRequest request;
  for (Write& write : batch) {
    if (!write.pending()) continue;
    const Change& change = write.change;
    const int64_t ttl =
        change.deadline == 0 ? 0 : change.deadline - now.count();
    if (change.deadline != 0 && ttl <= 0) {
      write.fate = Fate::kExpired;
      continue;
    }
    etcdserverpb::Compare* const compare = request.add_compare();
    compare->set_target(etcdserverpb::Compare::MOD);
    compare->set_key(change.key);
    compare->set_mod_revision(change.guard);
    etcdserverpb::RequestOp* const op = request.add_success();
    if (change.action == Action::kDelete) {
      op->mutable_request_delete_range()->set_key(change.key);
    } else {
      op->mutable_request_put()->set_key(change.key);
      op->mutable_request_put()->set_value(change.value);
      op->mutable_request_put()->set_lease(change.lease);
      op->mutable_request_put()->set_strata_ttl(ttl);
    }
  }
  return request;
}

Fate FateGiven(const Change& change, const std::optional<KeyValue>& now) {
  if ((now ? now->mod_revision() : 0) == change.guard) return Fate::kPending;
  const bool as_planned =
      change.action == Action::kDelete
          ? !now.has_value()
          : now && now->value() == change.value && now->lease() == change.lease;
  return as_planned ? Fate::kWritten : Fate::kConflict;
}

class Applier {
 public:
  using Report = std::function<void(const Change&, Fate)>;

  Applier(Cluster* cluster, Plan* plan, const Report& report)
      : cluster_(*cluster),
        plan_(*plan),
        report_(report),
        reader_(plan->Remaining()),
        checkpoint_(plan->checkpoint()),
        in_doubt_(plan->started()) {}

  Status Run() {
    if (!plan_.started()) {
      ASSIGN_OR_RETURN(const auto now, cluster_.Header(plan_.header().any_key));
      checkpoint_.undo_revision = checkpoint_.known_revision = now.revision();
      RETURN_IF_ERROR(plan_.Save(checkpoint_));
    }
    std::optional<Patience> outage;
    while (true) {
      RETURN_IF_ERROR(Fill());
      if (queue_.empty()) break;
      Status status = Step(NextBatch());
      if (status.ok()) {
        outage.reset();
        continue;
      }
      if (!outage) outage.emplace(kOutageTimeouts * cluster_.call_timeout());
      if (!client::IsOutage(status) || !outage->Pause()) return status;
    }
    checkpoint_.next = reader_.offset();
    return plan_.Save(checkpoint_);
  }

 private:
  // Reads at least one batch into the queue, if the plan has that many.
  Status Fill() {
    size_t bytes = 0;
    for (const Write& write : queue_) bytes += write.bytes();
    while (!reader_.done() && queue_.size() < max_ops_ && bytes < max_bytes_) {
      ASSIGN_OR_RETURN(Change change, reader_.Next());
      if (!IsWrite(change.action) && !IsLeftDifferent(change)) continue;
      const Fate fate = IsWrite(change.action)              ? Fate::kPending
                        : change.action == Action::kExpired ? Fate::kExpired
                                                            : Fate::kLeaseGone;
      queue_.push_back(
          {.change = std::move(change), .end = reader_.offset(), .fate = fate});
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
    const etcdserverpb::TxnRequest request = GuardedTxn(batch);
    if (request.success().empty()) return Commit(batch);
    if (std::exchange(batch.front().change.pause, false)) {
      std::this_thread::sleep_for(kOwnerPause);
    }
    const auto response = cluster_.Txn(request);
    if (!response.ok()) return HandleError(batch, response.status());
    if (!response->succeeded()) return Retry(CheckGuards(batch));
    checkpoint_.known_revision = response->header().revision();
    for (Write& write : batch) {
      if (write.pending()) write.fate = Fate::kWritten;
    }
    return Commit(batch);
  }

  // A server does not publish its limits, so they are learned from its errors.
  Status HandleError(Batch batch, const Status& error) {
    if (error.reason() == Reason::kTooManyOps && batch.size() > 1) {
      max_ops_ = batch.size() / 2;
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
      ASSIGN_OR_RETURN(const auto now, cluster_.Get(write.change.key, 0));
      write.fate = FateGiven(write.change, now);
      if (write.fate != Fate::kWritten || !now) continue;
      // A restored deadline is later by the time that its put took, so only its
      // presence is compared.
      ASSIGN_OR_RETURN(const auto header, cluster_.Header(now->key()));
      ASSIGN_OR_RETURN(const Deadlines found,
                       cluster_.ReadDeadlines({now->key()}, header.revision()));
      if (found.empty() != (write.change.deadline == 0)) {
        write.fate = Fate::kConflict;
      }
    }
    return Status::Ok();
  }

  Status CheckLeases(Batch batch) {
    cluster_.ForgetLeases();
    for (Write& write : batch) {
      if (!write.pending() || write.change.lease == 0) continue;
      ASSIGN_OR_RETURN(const bool exists,
                       cluster_.HasLease(write.change.lease));
      if (!exists) write.fate = Fate::kLeaseGone;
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
    ASSIGN_OR_RETURN(const auto now, cluster_.Header(keys.front()));
    if (now.revision() <= checkpoint_.known_revision) return Status::Ok();
    std::set<std::string> touched;
    ASSIGN_OR_RETURN(
        const int64_t compacted,
        cluster_.VisitEvents(keys, checkpoint_.known_revision + 1,
                             now.revision(), [&](const mvccpb::Event& event) {
                               touched.insert(event.kv().key());
                             }));
    for (Write& write : batch) {
      if (!is_absent(write)) continue;
      if (compacted != 0) write.fate = Fate::kUnknown;
      if (touched.contains(write.change.key)) write.fate = Fate::kConflict;
    }
    return Status::Ok();
  }

  Status Commit(Batch batch) {
    for (const Write& write : batch) {
      report_(write.change, write.fate);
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
    return plan_.Save(checkpoint_);
  }

  Cluster& cluster_;
  Plan& plan_;
  const Report& report_;
  ChangeReader reader_;
  Checkpoint checkpoint_;
  std::vector<Write> queue_;  // read, but not yet behind the checkpoint
  size_t max_ops_ = limits::kMaxTxnOps;
  size_t max_bytes_ = kTxnBytes;
  bool in_doubt_;        // the next batch may have been applied already
  size_t failures_ = 0;  // of the next batch
};

}  // namespace

Status ApplyPlan(Cluster* cluster, Plan* plan,
                 const std::function<void(const Change&, Fate)>& report) {
  return Applier(cluster, plan, report).Run();
}

}  // namespace strata::ctl::undo
