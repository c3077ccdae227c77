#include "engine/history/work/kept_step.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "engine/errors.h"
#include "engine/history/runs.h"
#include "engine/read/read_changes.h"

namespace strata::engine {
namespace {

// The most keys that are read from the index while holding its lock once.
constexpr size_t kWalkedKeys = 128;
constexpr uint32_t kJournalPart = 4096;  // changes of one revision

// A commit that does not fit takes all free space for a moment, which can make
// the snapshot fail that would release the log. So after such a commit, merges
// pause for a minute, and then use small commits for a day.
constexpr Duration kMergePause = std::chrono::minutes(1);
constexpr Duration kSmallMergesPeriod = std::chrono::hours(24);

bool WantsMerge(const keep::Progress& progress,
                const KeptStep::Options& options) {
  // If a caller of Tidy waits for the write buffer to be emptied, merges do not
  // pause after a full disk.
  const bool is_awaited = options.drains && options.removes_aged;
  return (is_awaited || options.since_full >= kMergePause) &&
         keep::MergeIsDue(progress, options.drains);
}

// `progress.aged` lists the rules that have aged-out versions which are still
// stored. Returns the index of the first rule whose aged-out versions must be
// removed now, or the size of the list. They must if the rule is gone, or if it
// is over its size budget, toward which they count. With `all`, every rule is
// due.
size_t DueAged(const keep::Policy& policy, const keep::Progress& progress,
               bool all) {
  const auto is_due = [&](const keep::Aged& aged) {
    const auto rule =
        std::ranges::find(policy.regions, aged.owner, &keep::Region::owner);
    return all || rule == policy.regions.end() ||
           std::cmp_greater(progress.UsageOf(aged.owner).bytes,
                            keep::BudgetOf(rule->rule));
  };
  return std::ranges::find_if(progress.aged, is_due) - progress.aged.begin();
}

// Whether `next` can directly follow `previous` in a key's history. If not, the
// changes between them are missing. The repair of Strata 1.2 puts a delete in
// the place of a lost value, so any change may follow a delete.
bool Continues(const std::optional<KeyState>& previous, const KeyState& next) {
  if (!previous) return next.version == 1;
  return previous->tombstone() || next.tombstone() ||
         next.version == previous->version + 1;
}

}  // namespace

KeptStep::KeptStep(const Keyspace* keyspace, const Deadlines* deadlines,
                   const KeptState* kept, const keep::Plan* plan,
                   Revision compacted, const Options& options)
    : keyspace_(*keyspace),
      kept_(*kept),
      plan_(*plan),
      compacted_(compacted),
      options_(options),
      rows_(keyspace, deadlines, kept),
      journal_(kept->NewJournalReader()),
      progress_(kept->progress()),
      editor_(&kept->view(), &plan->policy, compacted, &progress_) {}

bool KeptStep::HasUpkeep(const KeptState& kept, const Options& options) {
  const keep::Progress& progress = kept.progress();
  return progress.unchecked || !progress.resume.empty() ||
         DueAged(kept.policy(), progress, options.removes_aged) <
             progress.aged.size() ||
         WantsMerge(progress, options);
}

// The order of the conditions is the priority of the work.
KeptWork NextKeptWork(const KeptBacklog& backlog) {
  // The check of the buffer, a removal and a sweep each pass once over the
  // blocks, and a merge could move a version to a place that they have passed.
  // So those three come first, and each finishes before another begins. On a
  // full disk a save, which copies versions from the key table, overtakes the
  // check and the removal, because the compaction that waits for it may be what
  // frees space.
  if (!backlog.save_is_urgent()) {
    if (backlog.buffer_unchecked) return KeptWork::kCheckBuffer;
    if (backlog.removal_begun) return KeptWork::kContinueRemoval;
  }
  // A save copies versions into the table, and a sweep removes unreadable ones.
  // They share one stored position, so a sweep cannot interrupt a save. A
  // purge's sweep also waits until all versions that it must remove have been
  // copied.
  if (backlog.has_sweep && !backlog.save_begun && !backlog.purge_unsaved)
    return KeptWork::kSweep;
  // Copying versions for a compaction (a save) takes turns with the remaining
  // work, so that neither starves.
  const bool save_comes_first =
      backlog.unsaved &&
      (backlog.lacks_space || !(backlog.saved_last || backlog.buffer_full));
  if (save_comes_first) return KeptWork::kSave;
  if (backlog.aged_due) return KeptWork::kBeginRemoval;
  // A merge needs new pages before it frees the old ones.
  if (backlog.merge_due && !backlog.lacks_space) return KeptWork::kMerge;
  return backlog.unsaved ? KeptWork::kSave : KeptWork::kNone;
}

StatusOr<Batch> KeptStep::Run() {
  UpdateProgress();
  const keep::Sweep* const sweep =
      plan_.sweeps.empty() ? nullptr : &plan_.sweeps.front();
  const size_t due = DueAged(plan_.policy, progress_, options_.removes_aged);
  const KeptBacklog backlog = {
      .buffer_unchecked = progress_.unchecked,
      .removal_begun = !progress_.resume.empty(),
      .has_sweep = sweep != nullptr,
      .purge_unsaved =
          sweep != nullptr && IsPurge(*sweep) && sweep->until > progress_.saved,
      .unsaved =
          progress_.saved<compacted_, .save_begun = at_.target> progress_.saved,
      .saved_last = options_.merges_first,
      .aged_due = due < progress_.aged.size(),
      .merge_due = WantsMerge(progress_, options_),
      .buffer_full = keep::BufferIsFull(progress_),
      .lacks_space = options_.lacks_space};
  // On a full disk, only a small commit may fit. But a commit that copies
  // versions from the key table stays large, because small ones would use up
  // the disk's reserve piece by piece.
  if (backlog.lacks_space &&
      (!backlog.unsaved || (backlog.has_sweep && !backlog.save_begun)))
    editor_.Shorten();
  // An urgent save interrupts an unfinished pass of CheckBuffer or RemoveAged,
  // which must then start over.
  if (backlog.save_is_urgent()) progress_.resume.clear();

  const KeptWork work = NextKeptWork(backlog);
  worked_ = work != KeptWork::kNone;
  switch (work) {
    case KeptWork::kNone:
      break;
    case KeptWork::kCheckBuffer:
      RETURN_IF_ERROR(CheckBuffer());
      break;
    case KeptWork::kBeginRemoval:
      std::swap(progress_.aged.front(), progress_.aged[due]);
      [[fallthrough]];
    case KeptWork::kContinueRemoval:
      RETURN_IF_ERROR(RemoveAged());
      break;
    case KeptWork::kSweep:
      return RunSweep(plan_.sweeps.front());
    case KeptWork::kMerge:
      if (options_.since_full < kSmallMergesPeriod) editor_.Shorten();
      RETURN_IF_ERROR(
          keep::MergeSome(kept_.view(), options_.drains, &editor_, &progress_));
      break;
    case KeptWork::kSave:
      return RunSave(sweep != nullptr ? sweep->until : compacted_);
  }
  return editor_.Finish();
}

void KeptStep::UpdateProgress() {
  // No key can be read before `lowest`, so earlier versions need not be copied,
  // and the epochs and losses that end there can be forgotten.
  const Revision lowest = plan_.policy.LowestFloor(compacted_);
  progress_.saved = std::max(progress_.saved, lowest);
  std::erase_if(progress_.epochs,
                [&](const auto& epoch) { return epoch.until <= lowest; });
  std::erase_if(progress_.losses, [&](const auto& loss) {
    return loss.until.revision <= lowest;
  });
  // A purge whose sweep has finished has been applied to the write buffer too.
  // That does not hold if Strata 1.2 did the sweep, which sets `unchecked`.
  if (!progress_.unchecked) {
    progress_.purges =
        plan_.policy.purges - std::ranges::count_if(plan_.sweeps, IsPurge);
  }
}

// Visits the keys of `span` that may have changed from `since` on, starting at
// the stored position, which it advances. Returns false if the commit is full.
StatusOr<bool> KeptStep::WalkKeys(
    KeyBounds span, Revision since,
    const std::function<StatusOr<bool>(std::string_view key)>& visit) {
  for (;;) {
    span.begin = std::max(span.begin, at_.key);
    ASSIGN_OR_RETURN(const auto keys, rows_.Keys(span, since, kWalkedKeys));
    for (const std::string& key : keys) {
      if (at_.key != key) at_.change = {};
      at_.key = key;
      if (editor_.full()) return false;
      editor_.AddWork(kLookupWork + key.size());
      ASSIGN_OR_RETURN(const bool done, visit(key));
      if (!done) return false;
      at_.key += '\0';
      at_.change = {};
    }
    if (keys.size() < kWalkedKeys) return true;
  }
}

// --- saving ---

StatusOr<Batch> KeptStep::RunSave(Revision target) {
  if (at_.target <= progress_.saved) {
    at_ = {.target = target};
    progress_.saving_into =
        options_.drains ? keep::kBaseRun
                        : keep::ChooseRun(options_.rewrite_bytes, &progress_);
  }
  target_ = at_.target;
  ASSIGN_OR_RETURN(const bool done, Save());
  if (done) progress_.saved = std::exchange(at_, {}).target;
  return editor_.Finish();
}

StatusOr<bool> KeptStep::Save() {
  if (at_.phase != Phase::kVersions) return SaveJournal();
  for (const KeyBounds& span : plan_.policy.Split({})) {
    const Revision after = std::max(progress_.saved, FloorOf(span.begin));
    if (after >= at_.target || !span.EndsAfter(at_.key)) continue;
    ASSIGN_OR_RETURN(const bool done,
                     WalkKeys(span, after + 1, [&](std::string_view key) {
                       return SaveKey(key, after);
                     }));
    if (!done) return false;
  }
  at_.phase = Phase::kJournal;
  at_.key.clear();
  return SaveJournal();
}

// Saves the versions of `key` that have ended in (after, target]. It goes from
// the newest to the oldest, which is the order of the table.
StatusOr<bool> KeptStep::SaveKey(std::string_view key, Revision after) {
  // The rows with which restores skip revisions have no key, and no history.
  if (key.empty()) return true;
  if (!editor_.Accepts(key)) return false;
  ASSIGN_OR_RETURN(std::optional<KeyState> next,
                   rows_.Last(key, at_.change == ChangeId() ? EndOf(at_.target)
                                                            : at_.change));
  while (next && next->id.main > after) {
    at_.change = next->id;
    if (editor_.full()) return false;
    at_.journal_from = std::min(at_.journal_from, next->id.main);
    ASSIGN_OR_RETURN(const std::optional<KeyState> previous,
                     rows_.Last(key, ChangeBefore(next->id)));
    KeyState end = *next;
    if (!Continues(previous, *next)) {
      // Except in a repair or an import, changes are missing only if another
      // program has compacted them.
      if (options_.lost_value.empty()) return errors::Compacted();
      // The first missing change may have come in the very next revision, so
      // the previous version is known only for its own revision.
      const Revision known =
          std::max(after, previous ? previous->id.main : after);
      end.id = std::min(end.id, {known + 1, 0});
      LoseVersions(key, known, next->id.main);
    }
    if (previous && !previous->tombstone())
      RETURN_IF_ERROR(SaveVersion(key, *previous, end));
    next = previous;
  }
  return true;
}

Status KeptStep::SaveVersion(std::string_view key, const KeyState& put,
                             const KeyState& next) {
  keep::Version version = {
      .begin = put.id, .end = next.id, .deleted = next.tombstone()};
  // These strings hold the delete's user and author, because the next call of
  // StampOf invalidates the names that it has returned.
  std::string user, by;
  if (version.deleted) {
    ASSIGN_OR_RETURN(version.delete_stamp, rows_.StampOf(next.id.main));
    version.delete_stamp.user = user.assign(version.delete_stamp.user);
    version.delete_stamp.by = by.assign(version.delete_stamp.by);
  }
  ASSIGN_OR_RETURN(version.stamp, rows_.StampOf(put.id.main));
  ASSIGN_OR_RETURN(version.kv, rows_.Value(put));
  // A repair or an import has put a placeholder where the value is lost.
  if (!options_.lost_value.empty() && version.kv.value == options_.lost_value) {
    LoseVersions(key, put.id.main, next.id.main);
    if (!version.deleted || put.id.main == next.id.main) return Status::Ok();
    // The value is lost, but its delete is still known. A version that begins
    // at its end has no value, and records only the delete.
    version.begin = version.end;
    version.kv.value = {};
    version.stamp = {};
  }
  ASSIGN_OR_RETURN(version.deadline_millis, rows_.DeadlineAt(key, put.id.main));
  return editor_.AddVersion(progress_.saving_into, version);
}

// Records that the values of `key` in [from, until) are lost. The journal still
// lists their revisions and times, which Loss::unlisted expresses with kNever.
void KeptStep::LoseVersions(std::string_view key, Revision from,
                            Revision until) {
  keep::AddLoss({.keys = keep::LostKeys(key),
                 .from = from,
                 .unlisted = {keep::kNever},
                 .until = kept_.WithTime(until)},
                &progress_.losses);
}

// The stored position is a revision, so one commit takes all of a large one.
// Such a revision is read in parts, which Run and Continue return in turn.
StatusOr<bool> KeptStep::SaveJournal() {
  std::vector<keep::JournalEntry> entries;
  Arena keys;
  while (has_more() || (at_.journal_from <= at_.target && !editor_.full())) {
    ASSIGN_OR_RETURN(const ChangeList list,
                     ReadChanges(keyspace_, {.from = at_.journal_from,
                                             .end = at_.target + 1,
                                             .held = true,
                                             .max_of_revision = kJournalPart,
                                             .from_sub = next_sub_}));
    for (const Change& change : list.changes) {
      editor_.AddWork(kRowWork + change.kv.size() / 4);
      std::string_view key;
      // The row with which a restore skips revisions has no key.
      if (DecodeKey(change.kv, &key) && !key.empty() &&
          change.id.main > FloorOf(key)) {
        const bool ends = &change == &list.changes.back()
                              ? list.next_sub == 0
                              : (&change + 1)->id.main != change.id.main;
        entries.push_back(
            {change.id, change.stamp.micros, keys.Copy(key), ends,
             keep::WriterHash::Of(change.stamp.by, change.stamp.user),
             keep::kNever});
        if (!change.tombstone) continue;
        ASSIGN_OR_RETURN(const auto put,
                         rows_.Last(key, ChangeBefore(change.id)));
        entries.back().created = put ? put->create_revision : Revision();
      }
    }
    at_.journal_from = list.next;
    next_sub_ = list.next_sub;
    if (has_more() && entries.size() >= kJournalPart) break;
  }
  RETURN_IF_ERROR(editor_.AppendToJournal(std::move(entries)));
  return at_.journal_from > at_.target;
}

// --- giving up ---

StatusOr<keep::Progress> KeptStep::Lose() {
  keep::Progress progress = kept_.progress();
  const Revision after =
      std::max(progress.saved, plan_.policy.LowestFloor(compacted_));
  keep::Loss loss = {.from = after + 1,
                     .unlisted = kept_.WithTime(after + 1),
                     .until = kept_.WithTime(target_)};
  for (KeyBounds& rest : plan_.policy.Split({})) {
    for (bool more = FloorOf(rest.begin) < target_; more;) {
      ASSIGN_OR_RETURN(const auto keys,
                       rows_.Keys(rest, after + 1, kWalkedKeys));
      for (const std::string& key : keys)
        RETURN_IF_ERROR(LoseKey(key, loss, &progress.losses));
      more = !keys.empty();
      if (more) rest.begin = keys.back() + '\0';
    }
  }
  progress.saved = target_;
  progress.position = {};
  return progress;
}

// Records `loss` for `key`, if that key has changed in the revisions whose
// versions could not be copied. The first lost version may have been written
// long before those revisions, so the loss is extended back to that write.
Status KeptStep::LoseKey(std::string_view key, keep::Loss loss,
                         std::vector<keep::Loss>* losses) {
  ASSIGN_OR_RETURN(const auto last, rows_.Last(key, EndOf(target_)));
  if (!last || last->id.main < loss.unlisted.revision) return Status::Ok();
  ASSIGN_OR_RETURN(const auto first,
                   rows_.RecordAt(key, loss.unlisted.revision - 1));
  if (first) loss.from = std::min(loss.from, first->id.main);
  loss.keys = keep::LostKeys(key);
  keep::AddLoss(loss, losses);
  return Status::Ok();
}

}  // namespace strata::engine
