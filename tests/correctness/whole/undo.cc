// The Workload's undos and reverts.

#include <algorithm>
#include <chrono>
#include <utility>

#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

bool HaveOneValue(const Version* a, const Version* b) {
  return a == nullptr || b == nullptr ? a == b : a->value == b->value;
}

// Returns whether an undo may fail to restore this version, because it was
// purged, or because its lease or deadline may end it.
bool IsUnsure(const Version* version) {
  return version != nullptr && (version->temporary() || version->purged);
}

bool IsPurged(const Truth& truth, const Version& change) {
  const Version* const last =
      truth.keys().at(change.key).LastChange(change.revision);
  return last == nullptr || last->purged;
}

// Returns the revisions of which a purge has removed some changes, but not all.
// They are too rare for a random choice of a revision to find.
std::vector<Revision> TornRevisions(const Truth& truth) {
  std::vector<Revision> torn;
  for (const auto& [revision, commit] : truth.commits()) {
    const auto purged = std::ranges::count_if(
        commit.changes,
        [&](const Version& change) { return IsPurged(truth, change); });
    if (purged > 0 && purged < std::ssize(commit.changes))
      torn.push_back(revision);
  }
  return torn;
}

}  // namespace

// A restored deadline is sent as a TTL, so it moves by the time that the
// request takes, and by the errors of the clocks.
bool Workload::Restores(const Commit& commit, const Selection& selection,
                        Revision to) const {
  constexpr Duration kShiftMax = std::chrono::seconds(60);
  const auto restores = [&](const Version& change) {
    if (!selection.Contains(change.key) || IsLockKey(change.key)) return false;
    const Version* const past = truth_.At(change.key, to);
    if (change.deleted) return past == nullptr || past->deadline.has_value();
    return past != nullptr && !past->purged && change.value == past->value &&
           change.lease == past->lease &&
           change.deadline.has_value() == past->deadline.has_value() &&
           (!past->deadline || !truth_.clocks_were_right() ||
            std::chrono::abs(*change.deadline - *past->deadline) < kShiftMax);
  };
  return !commit.changes.empty() &&
         std::ranges::all_of(commit.changes, restores);
}

void Workload::Undo() {
  Follow(scene_);
  const Selection selection = reader_.AnySelection();
  const std::optional<Moment> moment =
      random_.OneIn(3) ? reader_.AnyMoment() : std::nullopt;
  const Revision to =
      moment ? moment->revision : reader_.AnyRevision(selection);
  Intent intent = {.by = AnyAuthor(),
                   .user = scene_.site->user(),
                   .began = run_.Now(),
                   .in_parts = true};
  run_.Trace("undo ", selection, moment ? " to the time of " : " to ", to);
  const std::string end = selection.end();
  const UndoOptions options = {.begin = selection.key, .end = end};
  const auto result = [&] {
    const auto db = scene_.site->db()->By(intent.by);
    return moment ? db->Undo(moment->time, options) : db->Undo(to, options);
  }();
  const bool is_unknown = !result.ok() && scene_.Excuses(result.status());
  if (is_unknown) scene_.site->Settle();
  const bool may_be_partial = is_unknown || MayBeOverLimit(result.status());
  if (result.ok() || may_be_partial) {
    intent.explains = [&](const Commit& commit) {
      return Restores(commit, selection, to);
    };
  }
  if (result.ok() && result->atomic) intent.revision = result->revision;
  Follow(scene_, intent);
  if (result.ok())
    return CheckUndone(*result, selection, to, moment.has_value());
  const bool is_to_empty_store =
      moment && to == Revision(1) &&
      result.status().code() == Code::kInvalidArgument;
  if (may_be_partial || is_to_empty_store) return;
  moment ? reader_.CheckRefusal(result.status(), selection, *moment)
         : reader_.CheckRefusal(result.status(), selection, to);
}

void Workload::CheckUndone(const UndoResult& result, const Selection& selection,
                           Revision to, bool by_time) {
  run_.Trace("  complete ", result.complete, " atomic ", result.atomic, " to ",
             result.to, " from ", result.from);
  truth_.Age(run_.Now());
  const bool had_conflict =
      !result.conflicts.empty() ||
      std::ranges::count(result.changes, UndoOutcome::kConflict,
                         &UndoChange::outcome) > 0;
  // A conflict is possible only if a key has expired, or a lock has been
  // written, since the plan. Either would have made a new revision.
  bool may_be_incomplete =
      had_conflict && truth_.revision() > std::max(result.from, Revision(1));
  for (const auto& [name, key] : truth_.keys()) {
    if (!selection.Contains(name)) continue;
    const Version* const past = key.At(to);
    const bool is_unknown = key.floor > Reader::NeededFor(to, by_time);
    may_be_incomplete |= is_unknown || IsUnsure(past);
    if (past != nullptr && past->purged && result.complete) {
      run_.Fail("the undo is complete, although ", *past, " is gone");
    }
    if (IsLockKey(name) || IsUnsure(past) ||
        (!result.complete && (is_unknown || had_conflict))) {
      continue;
    }
    const Version* const now = key.At(truth_.revision());
    if (!HaveOneValue(past, now) || IsUnsure(now)) {
      run_.Fail("the undo has not restored ", name, " to ",
                past == nullptr ? "absent" : Text(*past));
    }
  }
  if (!result.complete && !may_be_incomplete) {
    run_.Fail("nothing explains that the undo is incomplete");
  }
}

// Erases one key of a recent write, by a delete and a purge, and then reverts
// that write. The write's other keys remain, and the store has no record of the
// erased key's name.
void Workload::ForgetAndRevert() {
  Follow(scene_);
  const auto& commits = truth_.commits();
  const auto found =
      std::find_if(commits.rbegin(), commits.rend(), [](const auto& commit) {
        const std::vector<Version>& changes = commit.second.changes;
        return changes.size() > 1 && !IsLockKey(changes[0].key);
      });
  if (found == commits.rend() || !run_.Has(Topic::kPurge)) return;
  run_.Note(Topic::kPurge);
  const Revision target = found->first;
  const Selection key = {found->second.changes[0].key, /*is_prefix=*/false};
  DeleteKeys(key);
  PurgeKeys({key});
  RevertUnder(random_.OneIn(2) ? Selection() : reader_.AnyFolder(), target);
}

void Workload::Revert() {
  Follow(scene_);
  const Selection selection =
      random_.OneIn(2) ? Selection() : reader_.AnyFolder();
  const std::vector<Revision> torn = TornRevisions(truth_);
  const Revision target = !torn.empty() && random_.OneIn(3)
                              ? torn[random_.Below(torn.size())]
                              : reader_.AnyRevision(selection);
  if (target != Revision(1)) RevertUnder(selection, target);
}

void Workload::RevertUnder(const Selection& selection, Revision target) {
  Follow(scene_);
  const Revision from = truth_.revision();
  std::vector<Version> changes = truth_.commits().at(target).changes;
  std::erase_if(changes, [&](const Version& change) {
    return !selection.Contains(change.key) || IsLockKey(change.key);
  });
  Intent intent = {
      .by = AnyAuthor(), .user = scene_.site->user(), .began = run_.Now()};
  run_.Trace("revert ", selection, " of revision ", target);
  RevertOptions options = {.revision = target};
  if (!selection.key.empty() || random_.OneIn(2))
    options.prefix = selection.key;
  const auto result = scene_.site->db()->By(intent.by)->Revert(options);
  const bool is_unknown = !result.ok() && scene_.Excuses(result.status());
  if (is_unknown) scene_.site->Settle();
  if (is_unknown || (result.ok() && result->revision != Revision())) {
    intent.explains = [&](const Commit& commit) {
      return Restores(commit, selection, target - 1) &&
             std::ranges::all_of(commit.changes, [&](const Version& change) {
               return std::ranges::count(changes, change.key, &Version::key) >
                      0;
             });
    };
    if (result.ok()) intent.revision = result->revision;
  }
  Follow(scene_, intent);
  if (result.ok()) {
    CheckExtent(*result, options, selection);
    return CheckReverted(*result, changes, from);
  }
  if (is_unknown) return;
  CheckRevertRefusal(result.status(), selection, changes, target, from);
}

// Checks that a revert reports the parts of a revision that it has not
// reverted. The model's commits still have the changes of keys that were
// deleted and purged, so the test knows what the revert has missed.
void Workload::CheckExtent(const RevertResult& result,
                           const RevertOptions& options,
                           const Selection& selection) {
  const Revision target = options.revision;
  run_.Trace("  complete ", result.complete, " partial ", result.partial.size(),
             " uncertain ", result.uncertain.size());
  truth_.Age(run_.Now());
  bool has_outside = false;
  bool has_purged = false;
  bool may_lack_some = false;
  for (const Version& change : truth_.commits().at(target).changes) {
    const bool is_purged = IsPurged(truth_, change);
    has_outside |= !selection.Contains(change.key);
    has_purged |= is_purged;
    may_lack_some |= is_purged || truth_.keys().at(change.key).floor >= target;
    if (is_purged && selection.Contains(change.key) && result.complete)
      run_.Fail("the revert is complete, although ", change, " was purged");
  }
  if ((has_outside || has_purged) && result.partial.empty())
    run_.Fail("the revert does not say that revision ", target, " had more");
  if (!options.prefix && !result.partial.empty())
    run_.Fail("a revert without a prefix has taken back only a part");
  if (result.complete != result.uncertain.empty())
    run_.Fail("`complete` and `uncertain` of the revert disagree");
  // It is also a bug to report a revert as incomplete or partial without cause,
  // because a program would then reject a good revert.
  if (may_lack_some || truth_.may_have_losses()) return;
  if (!result.complete || (!has_outside && !result.partial.empty()))
    run_.Fail("nothing explains that the revert doubts revision ", target);
}

// `from` is the revision at which the call began.
void Workload::CheckReverted(const RevertResult& result,
                             const std::vector<Version>& changes,
                             Revision from) {
  const Revision written = std::max(result.revision, from);
  for (const Version& change : changes) {
    const Truth::Key& key = truth_.keys().at(change.key);
    // The key was deleted and purged, and seems never to have existed.
    if (key.LastChange(change.revision) == nullptr) continue;
    const Version* const before = key.At(change.revision - 1);
    if (before != nullptr && before->purged) {
      run_.Fail("the revert succeeds, although ", *before, " is gone");
    }
    if (IsUnsure(before) || IsUnsure(key.At(from))) continue;
    if (!HaveOneValue(before, key.At(written))) {
      run_.Fail("the revert has not taken back ", change);
    }
    if (!HaveOneValue(key.At(from), key.At(change.revision)) &&
        !HaveOneValue(key.At(from), before)) {
      run_.Fail("the revert has overwritten a later change of ", change.key);
    }
  }
}

void Workload::CheckRevertRefusal(const Status& error,
                                  const Selection& selection,
                                  const std::vector<Version>& changes,
                                  Revision target, Revision from) {
  run_.Trace("  refused: ", error);
  bool may_conflict = false;
  bool has_change = false;
  for (const Version& change : changes) {
    const Truth::Key& key = truth_.keys().at(change.key);
    has_change |= key.LastChange(target) != nullptr && key.floor < target;
    may_conflict |= IsUnsure(key.At(target - 1)) || IsUnsure(key.At(from)) ||
                    !HaveOneValue(key.At(target), key.At(from));
  }
  if ((error.code() == Code::kAborted && may_conflict) ||
      (error.code() == Code::kNotFound && !has_change) ||
      (error.reason() == Reason::kTooManyOps &&
       changes.size() > scene_.site->limits().operations) ||
      MayBeOverLimit(error)) {
    return;
  }
  // Unknown history of other keys is no reason to refuse a revision whose own
  // keys are all known.
  truth_.Age(run_.Now());
  const auto is_known = [&](const Version& change) {
    const Truth::Key& key = truth_.keys().at(change.key);
    return key.LastChange(target) != nullptr && key.floor < target;
  };
  if (error.reason() == Reason::kCompacted && !changes.empty() &&
      !truth_.may_have_losses() &&
      std::ranges::all_of(truth_.commits().at(target).changes, is_known)) {
    run_.Fail("the revert refuses the whole revision ", target, ": ", error);
  }
  // A purge may have removed any change of a revision that it has compacted, so
  // the revert may refuse such a revision.
  if (error.reason() == Reason::kCompacted && run_.Has(Topic::kPurge) &&
      target <= truth_.etcd_compacted()) {
    return;
  }
  reader_.CheckRefusal(error, selection, target - 1);
}

}  // namespace strata::whole
