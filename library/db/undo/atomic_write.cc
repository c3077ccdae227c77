#include "library/db/undo/atomic_write.h"

#include <algorithm>
#include <map>
#include <memory>
#include <unordered_map>

#include "base/host/threads.h"
#include "engine/store/own_compares.h"
#include "library/db/keep.h"
#include "library/db/key_intervals.h"
#include "library/db/txn/attempt.h"
#include "library/db/undo/key_rules.h"
#include "library/db/undo/limits.h"

namespace strata::undo {
namespace {

// Transactions that conflict with each other take turns, and this many attempts
// are enough for an undo to get its turn. Plain writes do not wait for turns,
// so against them more attempts would only repeat the work.
constexpr int kUndoAttempts = 32;
// An undo is large, and gets fewer attempts, if it has more changes than
// kLargeUndoChanges. Every kGuardedPerChange keys that the transaction must
// check for later writes count as one more change.
constexpr int kLargeUndoAttempts = 10;
constexpr int64_t kLargeUndoChanges = 1000;
constexpr int64_t kGuardedPerChange = 16;
constexpr size_t kListedConflictsMax = 100;

TxnSize SizeOfWrites(const WholePlan& plan) {
  TxnSize size;
  for (const ChangeView& change : plan.changes) {
    if (IsWrite(change.action)) size.AddWrite(change);
  }
  return size;
}

}  // namespace

// --- guards ---

Status AtomicWrite::Prepare(WholePlan plan) {
  plan_ = std::move(plan);
  outcome_ = {.fates = std::vector<Fate>(plan_.changes.size())};
  const auto first =
      std::ranges::find_if(plan_.changes, IsWrite, &ChangeView::action);
  first_key_ = first != plan_.changes.end() ? first->key : std::string_view();
  return Guard();
}

Status AtomicWrite::Guard() {
  obstacle_.clear();
  ranges_.clear();
  keys_.clear();
  guarded_ = first_key_.empty();
  if (guarded_) return Status::Ok();
  RETURN_IF_ERROR(NoteLimit(CountRanges()));
  if (!counts_ && obstacle_.empty()) {
    const Status listed = ListRanges();
    if (!IsTooLarge(listed)) RETURN_IF_ERROR(listed);
    if (!listed.ok())
      obstacle_ =
          "etcd and Strata before 1.3 guard only as many selected keys as "
          "max_txn_ops allows";
  }
  guarded_ = true;
  return Status::Ok();
}

Status AtomicWrite::NoteLimit(const Status& error) {
  if (!IsTooLarge(error)) return error;
  obstacle_ = error.reason() == Reason::kTooManyOps
                  ? "it exceeds the store's max_txn_ops, or a server's "
                    "--max-txn-compare-keys"
                  : "it exceeds the store's max_request_bytes, or selects more "
                    "keys than a cluster can guard";
  return Status::Ok();
}

// Counts the keys of each range, so that the transaction can detect a later
// delete by comparing the count. Also asks the store whether it supports that
// compare, and whether the transaction fits its limits.
Status AtomicWrite::CountRanges() {
  ASSIGN_OR_RETURN(const ReadView view, db_.NewView(plan_.from));
  TxnSize size = SizeOfWrites(plan_);
  std::vector<Compare> guards;
  for (const KeyBounds& keys : plan_.ranges) {
    const bool is_one = api::IsOneKey(keys);
    const KeyRange range = is_one ? KeyRange{.key = keys.begin} : keys.range();
    ASSIGN_OR_RETURN(
        const RangeResult read,
        view.Range({.range = range, .keys_only = true, .count_only = !is_one}));
    size.AddCompare(range);
    if (is_one) {
      keys_.emplace_back(keys.begin, read[0].mod_revision);
      continue;
    }
    ranges_.emplace_back(keys, read.count);
    if (read.count == 0) continue;
    size.AddCompare(range);
    guards.push_back({.range = range, .target = CompareTarget::kMod});
    guards.push_back(
        engine::AtLeast(engine::kKeyCountTarget, range, read.count));
  }
  ASSIGN_OR_RETURN(const bool counts,
                   ProbeLimits(&db_, first_key_, size, guards));
  counts_ = counts_ && counts;
  return Status::Ok();
}

// For a store that cannot compare the number of keys in a range, lists the
// keys, so that the transaction can compare the revision of each. It checks the
// store's limits first, so that it does not list a range that cannot fit.
Status AtomicWrite::ListRanges() {
  TxnSize size = SizeOfWrites(plan_);
  size.compares = keys_.size();
  for (const auto& [keys, count] : ranges_) {
    for (int64_t i = 0; i <= count; ++i) size.AddCompare({.key = first_key_});
  }
  RETURN_IF_ERROR(ProbeLimits(&db_, first_key_, size).status());
  for (auto& [keys, count] : ranges_) {
    if (std::exchange(count, 0) == 0) continue;
    Iterator listed = db_.NewIterator({.begin = keys.begin,
                                       .end = keys.end,
                                       .revision = plan_.from,
                                       .keys_only = true});
    for (const KeyValue& kv : listed)
      keys_.emplace_back(kv.key, kv.mod_revision);
    RETURN_IF_ERROR(listed.status());
  }
  return Status::Ok();
}

// Returns whether the store can compare a range's number of keys in a write
// too. ProbeLimits has tested that only with a read, and during an upgrade the
// member that applies a write may be older than the one that served the read.
// The nested delete never runs, and only makes this request a write.
StatusOr<bool> AtomicWrite::WriterCounts() const {
  auto never = std::make_unique<TxnRequest>();
  never->failure.emplace_back(DeleteRangeRequest{.range = {.key = first_key_}});
  TxnRequest write;
  write.compare = {
      engine::AtLeast(engine::kKeyCountTarget, {.key = first_key_}, 0)};
  write.success.emplace_back(std::move(never));
  ASSIGN_OR_RETURN(const TxnResult result, db_.Txn(write));
  return result.succeeded;
}

// --- writing ---

StatusOr<AtomicWrite::Outcome> AtomicWrite::Commit(
    const std::function<Status()>& replan) {
  // The caller may be retrying after an error, which may have ended the
  // previous Commit at any point. So forget the conflicts that it found. If it
  // failed in Guard, which prepares the compares that detect other writers, run
  // Guard again.
  std::ranges::replace(outcome_.fates, Fate::kConflict, Fate::kPending);
  outcome_.conflicts.clear();
  if (!guarded_ && obstacle_.empty()) RETURN_IF_ERROR(Guard());
  StatusOr<bool> committed = Run(replan);
  for (int i = 0; i < kUndoAttempts &&
                  committed.status().reason() == Reason::kLeaseNotFound;
       ++i) {
    RETURN_IF_ERROR(FindEndedLeases());
    committed = Run(replan);
  }
  RETURN_IF_ERROR(NoteLimit(committed.status()));
  outcome_.committed = committed.ok() && *committed;
  for (size_t i = 0; outcome_.committed && i < plan_.changes.size(); ++i) {
    const ChangeView& change = plan_.changes[i];
    Fate& fate = outcome_.fates[i];
    if (IsWrite(change.action) && fate == Fate::kPending) fate = Fate::kWritten;
    if (change.guard == 0) continue;
    if (change.action == Action::kLeaseGone) fate = Fate::kLeaseGone;
    if (change.action == Action::kExpired) fate = Fate::kExpired;
  }
  return outcome_;
}

// Returns whether the plan is written.
StatusOr<bool> AtomicWrite::Run(const std::function<Status()>& replan) {
  ASSIGN_OR_RETURN(const auto txn, Transaction::Begin(&db_));
  int64_t work = std::ssize(plan_.changes);
  for (const auto& [keys, count] : ranges_) work += count / kGuardedPerChange;
  int left = work > kLargeUndoChanges ? kLargeUndoAttempts : kUndoAttempts;
  while (obstacle_.empty() && left-- > 0) {
    const int64_t now = SystemWallNow();
    if (!DropEndedWrites(now)) {
      if (replan == nullptr || left == 0) break;
      RETURN_IF_ERROR(replan());
      continue;
    }
    Buffer(*txn, now);
    if (!api::AttemptOf(*txn).needs_commit()) return true;
    ASSIGN_OR_RETURN(const auto ended, txn->Commit(Duration::max()));
    if (ended.kind == Transaction::Outcome::Kind::kCommitted) {
      outcome_.revision = ended.revision;
      return true;
    }
    ASSIGN_OR_RETURN(const bool again, Recover(left > 0 ? replan : nullptr));
    if (!again) break;
  }
  return false;
}

// Leaves out the puts whose deadline or lease has ended since the plan was
// made. If such a key is absent, that is right: it would have expired by now.
// If it has another value, the plan no longer holds, and the result is false.
bool AtomicWrite::DropEndedWrites(int64_t now) {
  bool as_planned = true;
  for (size_t i = 0; i < plan_.changes.size(); ++i) {
    const ChangeView& change = plan_.changes[i];
    if (change.HasExpired(now)) outcome_.fates[i] = Fate::kExpired;
    if (outcome_.fates[i] != Fate::kPending && change.guard != 0)
      as_planned = false;
  }
  return as_planned;
}

Status AtomicWrite::FindEndedLeases() {
  std::map<int64_t, bool> exists = {{0, true}};
  for (size_t i = 0; i < plan_.changes.size(); ++i) {
    const ChangeView& change = plan_.changes[i];
    if (!IsPut(change.action)) continue;
    if (!exists.contains(change.lease)) {
      ASSIGN_OR_RETURN(exists[change.lease], HasLease(db_, change.lease));
    }
    if (!exists[change.lease]) outcome_.fates[i] = Fate::kLeaseGone;
  }
  return Status::Ok();
}

void AtomicWrite::Buffer(Transaction& txn, int64_t now) const {
  api::Attempt& attempt = api::AttemptOf(txn);
  attempt.NoteRevision(plan_.from);
  for (const auto& [keys, count] : ranges_) attempt.NoteRange(keys, count);
  for (const auto& [key, revision] : keys_) attempt.NoteKey(key, revision);
  for (size_t i = 0; i < plan_.changes.size(); ++i) {
    const ChangeView& change = plan_.changes[i];
    if (outcome_.fates[i] != Fate::kPending) continue;
    if (change.action == Action::kDelete) txn.Delete(change.key);
    if (IsPut(change.action)) txn.Put(change.ToPut(now));
  }
}

// --- conflicts ---

// Is called after a commit has failed, and prepares another attempt. If the
// keys that others have written do not affect the plan, it only updates the
// transaction's compares to the current revision. Otherwise it calls `replan`,
// or returns false if that is null.
StatusOr<bool> AtomicWrite::Recover(const std::function<Status()>& replan) {
  ASSIGN_OR_RETURN(const ReadView present, db_.NewView());
  const StatusOr<bool> changed = FindConflicts(present.revision());
  if (changed.status().reason() != Reason::kCompacted)
    RETURN_IF_ERROR(changed.status());
  if (!changed.ok() || !outcome_.conflicts.empty()) {
    if (replan == nullptr) return false;
    RETURN_IF_ERROR(replan());
    return true;
  }
  if (!*changed && counts_) {
    ASSIGN_OR_RETURN(counts_, WriterCounts());
  }
  plan_.from = present.revision();
  RETURN_IF_ERROR(Guard());
  return true;
}

// Notes the changes since the plan that would alter it. Returns whether the
// ranges have changed at all.
StatusOr<bool> AtomicWrite::FindConflicts(Revision until) {
  std::unordered_map<std::string_view, size_t> places;
  for (size_t i = 0; i < plan_.changes.size(); ++i)
    places.emplace(plan_.changes[i].key, i);
  bool changed = false;
  for (const KeyBounds& keys : plan_.ranges) {
    const api::AcrossPurges keeps_no_copy;
    DiffIterator diff = db_.Diff({.begin = keys.begin,
                                  .end = keys.end,
                                  .from = plan_.from,
                                  .to = until,
                                  .rewritten = true});
    for (const KeyDiff& key : diff) {
      changed = true;
      const auto place = places.find(key.key());
      const ChangeView* const planned =
          place != places.end() ? &plan_.changes[place->second] : nullptr;
      if (planned != nullptr && IsWrite(planned->action)) {
        outcome_.fates[place->second] = Fate::kConflict;
      } else if (IsLeftAlone(key, planned)) {
        continue;
      }
      if (outcome_.conflicts.size() < kListedConflictsMax)
        outcome_.conflicts.emplace_back(key.key());
    }
    RETURN_IF_ERROR(diff.status());
  }
  return changed;
}

// Whether a new plan would not write the key either. `planned` may be null.
bool AtomicWrite::IsLeftAlone(const KeyDiff& key, const ChangeView* planned) {
  if (MayBeLock(OrNull(key.before)) || MayBeLock(OrNull(key.after)))
    return true;
  if (planned != nullptr) {
    return planned->action == Action::kKeep ||
           planned->action == Action::kUnknown;
  }
  if (plan_.keep_new && !key.before) new_keys_.emplace(key.key());
  return new_keys_.contains(key.key());
}

}  // namespace strata::undo
