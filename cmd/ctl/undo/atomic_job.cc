#include "cmd/ctl/undo/atomic_job.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/host/threads.h"
#include "library/db/undo/key_rules.h"

namespace strata::ctl::undo {
namespace {

// Bounds the memory for the keys that a plan lists, but does not write.
constexpr size_t kSkippedBytesMax = 64 << 20;

// A key whose deadline or lease has ended is absent whether or not it was
// written.
StatusOr<Fate> FateOfAbsent(const Db& db, const Change& change) {
  if (strata::undo::ChangeView::Of(change).HasExpired(SystemWallNow()))
    return Fate::kExpired;
  if (change.lease == 0) return Fate::kPending;
  ASSIGN_OR_RETURN(const bool exists, strata::undo::HasLease(db, change.lease));
  return exists ? Fate::kPending : Fate::kLeaseGone;
}

}  // namespace

Status AtomicJob::Load(const Plan& plan) {
  const PlanHeader& header = plan.header();
  const auto prevent = [this](std::string why) {
    write_.Prevent(std::move(why));
    return Status::Ok();
  };
  if (header.ranges.empty() || plan.started()) return prevent(header.obstacle);
  changes_.clear();
  planned_at_ = header.revision;
  size_t written = 0, skipped = 0;
  for (ChangeReader reader = plan.Remaining(); !reader.done();) {
    ASSIGN_OR_RETURN(Change change, reader.Next());
    const size_t bytes = change.key.size() + change.value.size();
    IsWrite(change.action) ? written += bytes + 8
                           : skipped += bytes + sizeof change;
    if (written > cluster_.max_request_bytes())
      return prevent("it exceeds --max-request-bytes");
    if (skipped > kSkippedBytesMax) return prevent("it skips too many keys");
    changes_.push_back(std::move(change));
  }
  strata::undo::WholePlan whole = {.from = Revision(header.revision),
                                   .ranges = header.ranges,
                                   .keep_new = header.keep_new};
  for (const Change& change : changes_)
    whole.changes.push_back(strata::undo::ChangeView::Of(change));
  Status prepared = write_.Prepare(std::move(whole));
  if (prepared.reason() != Reason::kCompacted) return prepared;
  return prevent("its revision has been compacted");
}

Status AtomicJob::Write(bool resumed, const std::function<Status()>& replan) {
  const auto commit = [&]() -> Status {
    ASSIGN_OR_RETURN(outcome_, write_.Commit(replan));
    return Status::Ok();
  };
  Status status = resumed ? WriteUnlessWritten() : commit();
  const auto retry = WaitOutOutages(cluster_);
  for (bool first = true; !status.ok() && retry(status, first); first = false)
    status = WriteUnlessWritten();
  return status;
}

// The transaction writes all of its keys, so one that is untouched shows that
// it was not applied. The guards do not show that: they hold again if it
// created keys that a client has deleted since.
Status AtomicJob::WriteUnlessWritten() {
  std::vector<std::string> keys;
  for (const Change& change : changes_) {
    if (IsWrite(change.action)) keys.push_back(change.key);
  }
  std::set<std::string> touched;
  ASSIGN_OR_RETURN(const bool known,
                   cluster_.FindWritten(keys, planned_at_, &touched));
  if (known && touched.empty()) {
    ASSIGN_OR_RETURN(outcome_, write_.Commit(nullptr));
    // Otherwise the first request may have arrived just now.
    if (outcome_.committed || !obstacle().empty()) return Status::Ok();
  }
  size_t as_planned = 0, untouched = 0;
  outcome_.fates.assign(changes_.size(), Fate::kPending);
  for (size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    Fate& fate = outcome_.fates[i];
    if (IsLeftDifferent(change))
      fate =
          change.action == Action::kExpired ? Fate::kExpired : Fate::kLeaseGone;
    if (!IsWrite(change.action)) continue;
    ASSIGN_OR_RETURN(fate, strata::undo::CurrentFate(db_.get(), change));
    if (fate == Fate::kPending && change.guard == 0) {
      ASSIGN_OR_RETURN(fate, FateOfAbsent(*db_, change));
      if (fate != Fate::kPending) ++as_planned;
    }
    if (fate == Fate::kPending && touched.contains(change.key))
      fate = Fate::kConflict;
    if (fate == Fate::kPending && !known && change.guard == 0)
      fate = Fate::kUnknown;
    as_planned += fate == Fate::kWritten ? 1 : 0;
    untouched += fate == Fate::kPending ? 1 : 0;
  }
  outcome_.committed = as_planned == keys.size();
  unknown_ = !outcome_.committed && untouched == 0;
  if (untouched > 0)
    std::ranges::replace(outcome_.fates, Fate::kWritten, Fate::kConflict);
  return Status::Ok();
}

Status AtomicJob::Finish(
    Plan* plan, const std::function<void(const Change&, Fate)>& report) const {
  Checkpoint done = plan->checkpoint();
  done.next = plan->end();
  done.undo_revision = std::max(planned_at_, outcome_.revision.value() - 1);
  std::set<std::string> others(outcome_.conflicts.begin(),
                               outcome_.conflicts.end());
  for (size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    const Fate fate = outcome_.fates[i];
    if (fate == Fate::kPending && !IsWrite(change.action)) continue;
    others.erase(change.key);
    report(change, fate);
    done.Count(change, fate);
  }
  for (const std::string& key : others) report({.key = key}, Fate::kConflict);
  done.conflicts += others.size();
  RETURN_IF_ERROR(plan->Save(done));
  if (outcome_.committed) return Status::Ok();
  const std::string why = done.conflicts > 0 ? "selected keys have changed"
                          : done.expired > 0
                              ? "a lease or a deadline has ended"
                              : "others have written among the selected keys";
  return Status(
      Code::kAborted,
      unknown_ ? "the undo was interrupted, and its keys have changed since. "
                 "It was written whole or not at all; `history` shows which"
               : Format("nothing was written, because {} since the plan was "
                        "made; run the undo again, or with --atomic=false if "
                        "the writers never pause",
                        why));
}

}  // namespace strata::ctl::undo
