#include "engine/store/kept_step.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/errors.h"
#include "engine/keyspace/read_changes.h"

namespace strata::engine {
namespace {

constexpr size_t kWalkedKeys = 128;  // under one hold of the lock
// In keep::Editor's units.
constexpr size_t kLookupWork = 512;
constexpr size_t kRowWork = 128;

bool IsPurge(const keep::Sweep& sweep) {
  return sweep.kind == keep::Sweep::Kind::kPurge;
}

bool Purges(const keep::Sweep& sweep, std::string_view key, Revision revision) {
  return IsPurge(sweep) && revision <= sweep.until && sweep.keys.Contains(key);
}

// Whether `next` can be the change after `previous`. A repair puts a delete in
// the place of a lost value, so anything may follow one.
bool Continues(const std::optional<KeyState>& previous, const KeyState& next) {
  if (!previous) return next.version == 1;
  return previous->tombstone() || next.tombstone() ||
         next.version == previous->version + 1;
}

}  // namespace

KeptStep::KeptStep(const Keyspace* keyspace, const Deadlines* deadlines,
                   const KeptState* kept, const keep::Plan* plan,
                   Revision compacted)
    : keyspace_(*keyspace),
      kept_(*kept),
      plan_(*plan),
      compacted_(compacted),
      rows_(keyspace, deadlines, kept),
      progress_(kept->progress()),
      editor_(&kept->view(), &plan->policy, &progress_) {}

StatusOr<Batch> KeptStep::Run() {
  progress_.saved =
      std::max(progress_.saved, plan_.policy.LowestFloor(compacted_));
  const keep::Sweep* const sweep =
      plan_.sweeps.empty() ? nullptr : &plan_.sweeps.front();
  const bool is_saving = at_.target > progress_.saved;
  if (!is_saving && sweep != nullptr &&
      (!IsPurge(*sweep) || sweep->until <= progress_.saved)) {
    worked_ = true;
    if (at_.sweep != sweep->id) at_ = {.sweep = sweep->id};
    ASSIGN_OR_RETURN(const bool done, Sweep(*sweep));
    ASSIGN_OR_RETURN(Batch batch, editor_.Finish());
    if (done) {
      batch.Erase(Table::kKept, keep::SweepRowKey(sweep->id));
      progress_.swept = sweep->id;
      at_ = {};
    }
    return batch;
  }
  if (progress_.saved >= compacted_) return Batch();
  worked_ = true;
  if (!is_saving)
    at_ = {.target = sweep != nullptr ? sweep->until : compacted_};
  target_ = at_.target;
  ASSIGN_OR_RETURN(const bool done, Save());
  if (done) progress_.saved = std::exchange(at_, {}).target;
  return editor_.Finish();
}

template <typename Visit>
StatusOr<bool> KeptStep::WalkKeys(keep::KeySpan span, Revision since,
                                  const Visit& visit) {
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

StatusOr<bool> KeptStep::Save() {
  if (at_.phase != Phase::kVersions) return SaveJournal();
  for (const keep::KeySpan& span : plan_.policy.Split({})) {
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

StatusOr<bool> KeptStep::SaveKey(std::string_view key, Revision after) {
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
    if (!Continues(previous, *next)) return errors::Compacted();
    if (previous && !previous->tombstone())
      RETURN_IF_ERROR(SaveVersion(key, *previous, *next));
    next = previous;
  }
  return true;
}

Status KeptStep::SaveVersion(std::string_view key, const KeyState& put,
                             const KeyState& next) {
  keep::Version version = {
      .begin = put.id, .end = next.id, .deleted = next.tombstone()};
  std::string user, by;  // the next StampOf invalidates its names
  if (version.deleted) {
    ASSIGN_OR_RETURN(version.delete_stamp, rows_.StampOf(next.id.main));
    version.delete_stamp.user = user.assign(version.delete_stamp.user);
    version.delete_stamp.by = by.assign(version.delete_stamp.by);
  }
  ASSIGN_OR_RETURN(version.stamp, rows_.StampOf(put.id.main));
  ASSIGN_OR_RETURN(version.kv, rows_.Value(put));
  ASSIGN_OR_RETURN(version.deadline_millis, rows_.DeadlineAt(key, put.id.main));
  return editor_.AddVersion(version);
}

StatusOr<bool> KeptStep::SaveJournal() {
  std::vector<keep::JournalEntry> entries;
  Arena keys;
  while (at_.journal_from <= at_.target && !editor_.full()) {
    ASSIGN_OR_RETURN(const ChangeList list,
                     ReadChanges(keyspace_, {.from = at_.journal_from,
                                             .end = at_.target + 1,
                                             .held = true}));
    for (const Change& change : list.changes) {
      editor_.AddWork(kRowWork + change.kv.size() / 4);
      std::string_view key;
      // The row with which a restore skips revisions has no key.
      if (DecodeKey(change.kv, &key) && !key.empty() &&
          change.id.main > FloorOf(key)) {
        const bool ends = &change == &list.changes.back() ||
                          (&change + 1)->id.main != change.id.main;
        entries.push_back(
            {change.id, change.stamp.micros, keys.Copy(key), ends,
             keep::WriterHash::Of(change.stamp.by, change.stamp.user)});
      }
    }
    at_.journal_from = list.next;
  }
  RETURN_IF_ERROR(editor_.AppendToJournal(std::move(entries)));
  return at_.journal_from > at_.target;
}

// --- sweeping ---

StatusOr<bool> KeptStep::Sweep(const keep::Sweep& sweep) {
  for (;;) {
    ASSIGN_OR_RETURN(const bool done, SweepPhase(sweep));
    if (!done || at_.phase >= Phase::kNewMarks) return done;
    at_.phase = static_cast<Phase>(static_cast<int>(at_.phase) + 1);
    at_.key.clear();
  }
}

StatusOr<bool> KeptStep::SweepPhase(const keep::Sweep& sweep) {
  const std::string_view head = keep::HeadOf(sweep.keys.begin);
  switch (at_.phase) {
    case Phase::kVersions:
      return WalkRows(keep::RowKeyOf(keep::kVersionsRow, head),
                      [&](auto key, auto value) {
                        return SweepVersions(sweep, key, value);
                      });
    case Phase::kJournal:
      return WalkRows(
          keep::JournalRowKey(keep::kJournalRow, EndOf(sweep.after)),
          [&](auto key, auto value) {
            return SweepJournal(sweep, key, value);
          });
    case Phase::kOldMarks:
      return WalkRows(
          keep::RowKeyOf(keep::kMarkRow, head),
          [&](auto key, auto value) { return SweepMark(sweep, key, value); });
    case Phase::kNewMarks:
      break;
  }
  // A save passes a purge only if a floor or a gap has, which hides as much.
  if (!IsPurge(sweep) || progress_.saved > sweep.until) return true;
  return WalkKeys(sweep.keys, Revision(), [&](std::string_view key) {
    return AddMark(key, sweep.until);
  });
}

StatusOr<bool> KeptStep::WalkRows(const std::string& first,
                                  const keep::VisitRow& visit) {
  bool done = true;
  RETURN_IF_ERROR(keep::ForEachRow(kept_.view(), std::max(first, at_.key),
                                   [&](auto key, auto value) -> StatusOr<bool> {
                                     if (editor_.full()) {
                                       at_.key = key;
                                       return done = false;
                                     }
                                     editor_.AddWork(kRowWork + value.size());
                                     return visit(key, value);
                                   }));
  return done;
}

StatusOr<bool> KeptStep::SweepVersions(const keep::Sweep& sweep,
                                       std::string_view key,
                                       std::string_view value) {
  ASSIGN_OR_RETURN(const auto row, keep::DecodeRow<keep::BlockRow>(key, value));
  if (sweep.kind != keep::Sweep::Kind::kTrim ||
      (row.owner == sweep.owner && row.oldest <= sweep.until)) {
    keep::Block<keep::Version> block;
    RETURN_IF_ERROR(block.Load(key, value));
    editor_.AddWork(block.plain_bytes());
    std::vector<keep::Version> left;
    bool moves = false;
    for (const keep::Version& version : block.items()) {
      const std::string_view name = version.kv.key;
      moves = moves || plan_.policy.RegionOf(name).owner != row.owner;
      if (version.end.main > FloorOf(name) &&
          !Purges(sweep, name, version.end.main))
        left.push_back(version);
    }
    if (moves || left.size() < block.items().size())
      RETURN_IF_ERROR(editor_.Replace(block, left));
  }
  if (sweep.keys.end.empty()) return true;
  std::string end =
      keep::RowKeyOf(keep::kVersionsRow, keep::HeadOf(sweep.keys.end));
  end.back() = '\3';  // after the longer keys with that head
  return key < end;
}

StatusOr<bool> KeptStep::SweepJournal(const keep::Sweep& sweep,
                                      std::string_view key,
                                      std::string_view value) {
  keep::Block<keep::JournalEntry> block;
  RETURN_IF_ERROR(block.Load(key, value));
  editor_.AddWork(4 * block.plain_bytes());
  std::vector<keep::JournalEntry> left;
  for (const keep::JournalEntry& entry : block.items()) {
    if (entry.id.main <= FloorOf(entry.key)) continue;
    if (Purges(sweep, entry.key, entry.id.main)) {
      editor_.AddWork(kLookupWork);
      ASSIGN_OR_RETURN(const auto record,
                       rows_.RecordAt(entry.key, sweep.until));
      if (!record || record->id != entry.id) continue;
    }
    left.push_back(entry);
  }
  if (left.size() < block.items().size())
    RETURN_IF_ERROR(editor_.Replace(block, left));
  return block.items().back().id.main <= sweep.until;
}

StatusOr<bool> KeptStep::SweepMark(const keep::Sweep& sweep,
                                   std::string_view key,
                                   std::string_view value) {
  ASSIGN_OR_RETURN(const auto mark, keep::DecodeRow<keep::Mark>(key, value));
  if (mark.floor.revision <= FloorOf(mark.key) ||
      Purges(sweep, mark.key, mark.floor.revision)) {
    editor_.EraseMark(key, value);
  }
  return sweep.keys.EndsAfter(keep::HeadOf(mark.key));
}

StatusOr<bool> KeptStep::AddMark(std::string_view key, Revision purged) {
  ASSIGN_OR_RETURN(const auto record, rows_.RecordAt(key, purged));
  if (!record || record->id.main <= FloorOf(key)) return true;
  ASSIGN_OR_RETURN(const Stamp stamp, rows_.StampOf(record->id.main));
  editor_.PutMark({key, {record->id.main, stamp.micros}});
  return true;
}

}  // namespace strata::engine
