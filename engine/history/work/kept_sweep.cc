// The part of KeptStep that removes what can no longer be read.

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "engine/history/work/kept_step.h"

namespace strata::engine {
namespace {

// Blocks are sorted by key and mix versions of all ages, so removing even a few
// old versions may rewrite all blocks. The rewrite therefore waits until an
// eighth of the rule's versions has aged out, or until an eighth of the rule's
// age has passed.
constexpr int64_t kAgedShare = 8;
constexpr Duration kAgedWaitMin = std::chrono::hours(1);

// Estimates how many versions the journal's changes have ended. A change that
// creates its key ends none, but the journal does not show which changes those
// are. So this looks up a sample of the changes, about a thousand for a whole
// rule.
class EndedVersions {
 public:
  EndedVersions(const KeptState& kept, int64_t all)
      : versions_(kept.NewCursor(), kept.progress().runs),
        one_in_(1 + all / 1024) {}

  // Returns how many versions to count for `change`: `one_in_` if it is in the
  // sample and has ended a version, and otherwise 0. A damaged block counts as
  // such a version, so that the removal soon reads it, and reports the damage.
  int64_t Estimate(const keep::JournalEntry& change) {
    if (crc32c::Value(RevisionKey(change.id, /*tombstone=*/false).view()) %
            one_in_ !=
        0)
      return 0;
    const auto found = versions_.Find(change.key, ChangeBefore(change.id));
    return !found.ok() || (*found != nullptr && (*found)->end == change.id)
               ? one_in_
               : 0;
  }

 private:
  keep::VersionReader versions_;
  const int64_t one_in_;
};

}  // namespace

// Returns the sweeps (the jobs that remove unreadable rows) that run together:
// usually one, but all purges of one request. Those have the same revision and
// are in key order, so they can share their passes over the table. The stored
// position has the last one's ID.
std::span<const keep::Sweep> KeptStep::NextSweeps() const {
  const auto last = std::ranges::adjacent_find(
      plan_.sweeps, [this](const auto& one, const auto& next) {
        return one.id == at_.sweep || !IsPurge(one) || !IsPurge(next) ||
               one.until != next.until || one.keys.EndsAfter(next.keys.begin);
      });
  return {plan_.sweeps.begin(), last == plan_.sweeps.end() ? last : last + 1};
}

bool KeptStep::Purges(std::string_view key, Revision revision) const {
  const auto sweep = std::ranges::partition_point(
      sweeps_, [key](const auto& each) { return !each.keys.EndsAfter(key); });
  return sweep != sweeps_.end() && IsPurge(*sweep) &&
         revision <= sweep->until && sweep->keys.Contains(key);
}

StatusOr<Batch> KeptStep::RunSweep(const keep::Sweep& sweep) {
  sweeps_ = NextSweeps();
  if (at_.sweep != sweeps_.back().id) {
    ASSIGN_OR_RETURN(const bool defers, Defers(sweep));
    // If the removal of the aged-out versions is deferred, the sweep skips
    // their blocks, but still removes their entries from the journal.
    at_ = {.sweep = sweeps_.back().id,
           .phase = defers ? Phase::kJournal : Phase::kVersions};
    for (const keep::Sweep& each : sweeps_) {
      if (IsPurge(each)) RETURN_IF_ERROR(PurgeLosses(each));
    }
  }
  ASSIGN_OR_RETURN(const bool done, Sweep(sweep));
  ASSIGN_OR_RETURN(Batch batch, editor_.Finish());
  if (done) {
    for (const keep::Sweep& each : sweeps_)
      batch.Erase(Table::kKept, keep::SweepRowKey(each.id));
    progress_.swept = std::exchange(at_, {}).sweep;
  }
  return batch;
}

// Removes the names of purged keys from the list of losses, and leaves the past
// of other keys as readable as it can. A purged key without a current value
// seems never to have existed, so a loss of only such keys is dropped. A key
// with a current value keeps its name in the store, so its own loss stays.
Status KeptStep::PurgeLosses(const keep::Sweep& purge) {
  std::vector<keep::Loss> left;
  std::set<std::string> survivors;
  for (const keep::Loss& loss : progress_.losses) {
    if (loss.keys.Within(purge.keys) == loss.keys) {
      ASSIGN_OR_RETURN(const bool has_key, MayHaveKey(loss.keys, purge.until));
      if (!has_key && loss.until.revision <= purge.until) continue;
      if (has_key) survivors.insert(loss.keys.begin);
    }
    left.push_back(loss);
  }
  const auto is_public = [&](const std::string& key) {
    return survivors.contains(key);
  };
  keep::ForgetNames(purge.keys, plan_.policy, is_public, &left);
  progress_.losses = std::move(left);
  return Status::Ok();
}

// Returns false only if no key in `span` had a value at `revision`. To bound
// its work, it returns true after many deleted keys.
StatusOr<bool> KeptStep::MayHaveKey(const KeyBounds& span, Revision revision) {
  constexpr size_t kKeysMax = 1024;
  ASSIGN_OR_RETURN(const auto keys, rows_.Keys(span, Revision(), kKeysMax));
  for (const std::string& key : keys) {
    ASSIGN_OR_RETURN(const auto record, rows_.RecordAt(key, revision));
    if (record) return true;
  }
  return keys.size() == kKeysMax;
}

// The removal of versions is deferred only if they have aged out, for all keys
// of a large rule. A rule that is over its size budget must free the space now.
//
// Only the rule's next trim reconsiders deferred versions, and that comes when
// the journal's next entry reaches the rule's age. So the removal is deferred
// only if that entry follows the oldest aged-out version soon enough.
StatusOr<bool> KeptStep::Defers(const keep::Sweep& sweep) {
  const keep::Region& rule = plan_.policy.RuleOf(sweep.keys.begin);
  if (sweep.kind != keep::Sweep::Kind::kTrim || sweep.owner == 0 ||
      sweep.owner != rule.owner || sweep.keys != rule.keys())
    return false;
  keep::Aged aged = {rule.owner, 0, keep::kUnknownTime};
  if (const auto old =
          std::ranges::find(progress_.aged, rule.owner, &keep::Aged::owner);
      old != progress_.aged.end()) {
    aged = *old;
    progress_.aged.erase(old);
  }
  const keep::Usage usage = progress_.UsageOf(rule.owner);
  if (rule.cut_short || usage.bytes <= options_.rewrite_bytes) return false;
  const int64_t wait = std::max(rule.rule.age / kAgedShare, kAgedWaitMin) /
                       std::chrono::microseconds(1);
  bool defers = false;
  EndedVersions ended(kept_, usage.versions);
  // The count stops after a bounded number of journal entries, because
  // rewriting the blocks is then less work than counting.
  int64_t entries = 0;
  RETURN_IF_ERROR(
      journal_.ForEach(sweep.after, [&](const keep::JournalEntry& entry) {
        aged.since_micros = std::min(aged.since_micros, entry.micros);
        if (entry.id.main > sweep.until) {
          defers = entry.micros - aged.since_micros <= wait;
          return false;
        }
        if (plan_.policy.RegionOf(entry.key).owner == rule.owner)
          aged.changes += ended.Estimate(entry);
        return aged.changes * kAgedShare < usage.versions &&
               ++entries < usage.versions * kAgedShare;
      }));
  if (defers) progress_.aged.push_back(aged);
  return defers;
}

// Removes the aged-out versions whose removal Defers has put off, for the first
// rule in Progress::aged.
Status KeptStep::RemoveAged() {
  if (progress_.aged.empty()) return keep::InvalidRow({&keep::kLayoutRow, 1});
  const std::vector<keep::Region>& regions = plan_.policy.regions;
  const auto rule = std::ranges::find(regions, progress_.aged.front().owner,
                                      &keep::Region::owner);
  if (rule != regions.end()) {
    const keep::Sweep trim = {.keys = rule->keys(),
                              .owner = rule->owner,
                              .until = rule->floor.revision};
    ASSIGN_OR_RETURN(const bool done, SweepRuns({&trim, 1}, &progress_.resume));
    if (!done) return Status::Ok();
  }
  progress_.resume.clear();
  progress_.aged.erase(progress_.aged.begin());
  return Status::Ok();
}

// Strata 1.2 removes aged-out and purged versions only from the base run. This
// removes from the write buffer the versions that it has missed there.
Status KeptStep::CheckBuffer() {
  const auto check = [this](auto key, auto value) -> StatusOr<bool> {
    RETURN_IF_ERROR(
        SweepVersions(key, value, std::bind_front(&KeptStep::WasPurged, this)));
    return true;
  };
  ASSIGN_OR_RETURN(const bool done, WalkRows(std::string(1, keep::kBufferedRow),
                                             &progress_.resume, check));
  if (!done) return Status::Ok();
  if (progress_.purges != plan_.policy.purges) {
    keep::ForgetNames(
        {}, plan_.policy, [](const std::string&) { return false; },
        &progress_.losses);
  }
  progress_.resume.clear();
  progress_.unchecked = false;
  return Status::Ok();
}

// Returns whether Strata 1.2 has purged a version that is in the write buffer.
// The purged names are not stored, but a purge leaves one of two traces: the
// change that ended the version is missing from the journal, or the key has a
// keep::Mark. Up to Progress::gap the journal is incomplete and proves nothing,
// so a version that ended there counts as purged.
StatusOr<bool> KeptStep::WasPurged(const keep::Version& version) {
  if (progress_.purges == plan_.policy.purges ||
      version.end.main > progress_.saved)
    return false;
  if (version.end.main <= progress_.gap.revision) return true;
  editor_.AddWork(16 * kLookupWork);
  ASSIGN_OR_RETURN(const auto* const listed, journal_.Find(version.end));
  if (listed == nullptr) return true;
  keep::RowCursor marks = kept_.NewCursor();
  ASSIGN_OR_RETURN(const keep::Floor marked,
                   keep::ReadMark(&marks, version.kv.key));
  return version.end.main <= marked.revision;
}

StatusOr<bool> KeptStep::Sweep(const keep::Sweep& sweep) {
  for (;;) {
    ASSIGN_OR_RETURN(const bool done, SweepPhase(sweep));
    if (!done || at_.phase >= Phase::kNewMarks) return done;
    at_.phase = static_cast<Phase>(static_cast<int>(at_.phase) + 1);
    at_.key.clear();
  }
}

StatusOr<bool> KeptStep::SweepPhase(const keep::Sweep& sweep) {
  if (at_.phase == Phase::kVersions) return SweepRuns(sweeps_, &at_.key);
  if (at_.phase == Phase::kJournal) {
    return WalkRows(
        keep::JournalRowKey(keep::kJournalRow, EndOf(sweep.after)), &at_.key,
        [&](auto key, auto value) { return SweepJournal(sweep, key, value); });
  }
  for (const keep::Sweep& each : sweeps_) {
    ASSIGN_OR_RETURN(const bool done, SweepMarks(each));
    if (!done) return false;
  }
  return true;
}

StatusOr<bool> KeptStep::SweepMarks(const keep::Sweep& sweep) {
  if (at_.phase == Phase::kOldMarks) {
    return WalkRows(
        keep::RowKeyOf(keep::kMarkRow, keep::HeadOf(sweep.keys.begin)),
        &at_.key, [&](auto key, auto value) {
          at_.key.assign(key).push_back('\0');
          return SweepMark(sweep, key, value);
        });
  }
  if (!sweep.keys.EndsAfter(at_.key)) return true;
  // A purge adds a keep::Mark for each key, so that reads of its past are
  // refused. `saved` is beyond the purge only if all history up to there is
  // gone anyway. Such reads are then refused already, so no marks are needed.
  if (!IsPurge(sweep) || progress_.saved > sweep.until) return true;
  return WalkKeys(sweep.keys, Revision(), [&](std::string_view key) {
    return AddMark(key, sweep.until);
  });
}

StatusOr<bool> KeptStep::WalkRows(const std::string& first,
                                  std::string* position,
                                  const keep::VisitRow& visit) {
  bool done = true;
  const std::string from = std::max(first, *position);
  RETURN_IF_ERROR(keep::ForEachRow(kept_.view(), from,
                                   [&](auto key, auto value) -> StatusOr<bool> {
                                     if (editor_.full()) {
                                       *position = key;
                                       return done = false;
                                     }
                                     editor_.AddWork(kRowWork + value.size());
                                     return visit(key, value);
                                   }));
  return done;
}

// Removes the unreadable versions from the blocks of all runs. It visits the
// blocks in the order of their row keys, so that one row key can serve as the
// position. Advancing the position after each row also keeps two of `sweeps`
// from replacing the same block.
StatusOr<bool> KeptStep::SweepRuns(std::span<const keep::Sweep> sweeps,
                                   std::string* position) {
  std::set<std::string> prefixes;
  for (const keep::Run& run : progress_.runs)
    prefixes.insert(keep::RunPrefix(run.id));
  const auto purged = [&](const keep::Version& version) {
    return Purges(version.kv.key, version.end.main);
  };
  for (const std::string& prefix : prefixes) {
    if (*position > prefix && !position->starts_with(prefix)) continue;
    for (const keep::Sweep& sweep : sweeps) {
      const auto visit = [&](auto key, auto value) -> StatusOr<bool> {
        if (!key.starts_with(prefix)) return false;
        position->assign(key).push_back('\0');
        ASSIGN_OR_RETURN(const auto row,
                         keep::DecodeRow<keep::BlockRow>(key, value));
        if (sweep.kind != keep::Sweep::Kind::kTrim ||
            (row.owner == sweep.owner && row.oldest <= sweep.until))
          RETURN_IF_ERROR(SweepVersions(key, value, purged));
        return sweep.keys.EndsAfter(
            keep::HeadOfName(key.substr(prefix.size())));
      };
      const std::string first = keep::VersionRowKey(
          keep::RunOf(prefix), keep::HeadOf(sweep.keys.begin),
          EndOf(keep::kNever));
      ASSIGN_OR_RETURN(const bool done, WalkRows(first, position, visit));
      if (!done) return false;
    }
  }
  return true;
}

Status KeptStep::SweepVersions(
    std::string_view key, std::string_view value,
    const std::function<StatusOr<bool>(const keep::Version&)>& purged) {
  keep::Block<keep::Version> block;
  RETURN_IF_ERROR(block.Load(key, value));
  editor_.AddWork(block.plain_bytes());
  std::vector<keep::Version> left;
  bool moves = false;
  for (const keep::Version& version : block.items()) {
    const std::string_view name = version.kv.key;
    moves = moves || plan_.policy.RegionOf(name).owner != block.usage().owner;
    if (version.end.main <= FloorOf(name)) continue;
    ASSIGN_OR_RETURN(const bool gone, purged(version));
    if (!gone) left.push_back(version);
  }
  // A block is also rewritten if some of its keys now follow another rule.
  if (!moves && left.size() == block.items().size()) return Status::Ok();
  return editor_.Replace(block, left);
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
    // A purge keeps only the put of the value that the key had at the purge.
    if (Purges(entry.key, entry.id.main)) {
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
  // A mark makes reads before a key's purge fail. It is obsolete once the key's
  // oldest readable revision has reached it. A new purge erases it too, and
  // adds a new mark only if the key still exists.
  if (mark.floor.revision <= FloorOf(mark.key) ||
      Purges(mark.key, mark.floor.revision)) {
    editor_.EraseMark(key, value);
  }
  return sweep.keys.EndsAfter(keep::HeadOf(mark.key));
}

// Adds a keep::Mark, so that reads of a purged key's past are refused. A
// deleted key gets none, because the mark would keep its name. A key needs none
// if nothing before its current value is readable anyway.
StatusOr<bool> KeptStep::AddMark(std::string_view key, Revision purged) {
  ASSIGN_OR_RETURN(const auto record, rows_.RecordAt(key, purged));
  if (!record || record->id.main <= FloorOf(key)) return true;
  ASSIGN_OR_RETURN(const Stamp stamp, rows_.StampOf(record->id.main));
  editor_.PutMark({key, {record->id.main, stamp.micros}});
  return true;
}

}  // namespace strata::engine
