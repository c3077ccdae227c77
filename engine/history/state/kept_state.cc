#include "engine/history/state/kept_state.h"

#include <algorithm>

#include "engine/history/journal_reader.h"
#include "engine/read/stamps.h"

namespace strata::engine {
namespace {

// This stands in for the time of a revision whose earlier changes have all been
// purged. It is not shown to users.
constexpr int64_t kEarliestMicros = 1;

std::optional<Timestamp> ShownTime(const keep::Floor& floor) {
  return floor.micros > kEarliestMicros ? Stamp{.micros = floor.micros}.time()
                                        : std::nullopt;
}

}  // namespace

KeptState::KeptState(const Keyspace& keyspace) : keyspace_(keyspace) {
  {
    const ReaderLock lock(&keyspace.lock);
    plan_ = keyspace.kept_plan.Share();
    progress_ = keyspace.kept_progress.Share();
    state_ = keyspace.state.Share();
    rows_ = keyspace.kept_rows.Share();
    compacted_ = keyspace.compacted;
    revision_ = keyspace.revision();
    pin_.emplace(&keyspace.pins, std::min(keyspace.saved, compacted_));
  }
  used_ = plan_ != nullptr;
  if (used_) return;
  plan_ = std::make_shared<keep::Plan>();
  progress_ = std::make_shared<keep::Progress>();
}

keep::RowCursor KeptState::NewCursor() const {
  return {&view(), &keyspace_.history_blocks, rows_.get()};
}

keep::JournalReader KeptState::NewJournalReader() const {
  return {&view(), NewCursor()};
}

std::span<const keep::Sweep> KeptState::sweeps() const {
  return {std::ranges::upper_bound(plan_->sweeps, progress_->swept, {},
                                   &keep::Sweep::id),
          plan_->sweeps.end()};
}

Revision KeptState::PendingPurge(std::string_view key) const {
  Revision last;
  for (const keep::Sweep& sweep : sweeps()) {
    if (sweep.kind == keep::Sweep::Kind::kPurge && sweep.keys.Contains(key))
      last = sweep.until;
  }
  return last;
}

// Returns a time by which the store had reached a compacted revision, or 0. If
// the journal lacks the revision, the time of the next entry is late enough.
//
// While a purge has compacted further than users have (Policy::holds), the
// journal lists the changes of all keys, and lacks only purged ones. A revision
// that it lacks then has the same readable state as the previous entry. This
// returns that entry's earlier time, so that reads at the times in between
// succeed too.
StatusOr<int64_t> KeptState::JournalTime(Revision revision) const {
  keep::JournalReader journal = NewJournalReader();
  const keep::Floor& held = policy().held;
  if (!policy().holds() || revision < held.revision || revision > intact() ||
      progress_->gap.revision > held.revision || !progress_->losses.empty()) {
    ASSIGN_OR_RETURN(const auto next, journal.From({revision, 0}));
    return next.empty() ? 0 : next.front().micros;
  }
  std::optional<int64_t> last;
  // The journal can be read only forward, so the search doubles its window.
  for (Revision after = revision; !last && after > held.revision;) {
    after = std::max(after - (revision - after) - 1, held.revision);
    RETURN_IF_ERROR(
        journal.ForEach(after, [&](const keep::JournalEntry& entry) {
          if (entry.id.main <= revision) last = entry.micros;
          return entry.id.main < revision;
        }));
  }
  return last.value_or(std::max(held.micros, kEarliestMicros));
}

// If a row is damaged, the time stays unknown. A read that needs that row
// reports the damage.
keep::Floor KeptState::WithTime(Revision revision) const {
  if (revision <= Revision(1)) return {revision, 0};
  if (revision == policy().held.revision) return policy().held;
  StampReader stamps(keyspace_);
  const StatusOr<Stamp> stamp = stamps.At(revision);
  Stamp found = stamp.ok() ? *stamp : Stamp();
  if (!found.known() && used_) {
    const StatusOr<int64_t> listed = JournalTime(revision);
    if (listed.ok()) found.micros = *listed;
  }
  return {revision, found.known() ? found.micros : keep::kUnknownTime};
}

HistoryGap KeptState::GapOf(std::string_view key) const {
  using enum HistoryGap::Cause;
  const keep::Region& region = policy().RegionOf(key);
  HistoryGap gap = {.cause = region.owner != 0 ? kTooOld : kNoRule,
                    .prefix = policy().RuleOf(key).rule.prefix};
  keep::Floor floor =
      region.owner != 0 ? region.floor : WithTime(policy().Base(compacted_));
  if (region.floor.revision == policy().missed) gap.cause = kLost;
  if (progress_->ReadersGap().revision > floor.revision) {
    floor = progress_->ReadersGap();
    gap.cause = kLost;
  }
  gap.oldest_revision = floor.revision;
  gap.oldest_time = ShownTime(floor);
  return gap;
}

KeptPrefix KeptState::Describe(const keep::Region& rule) const {
  const HistoryGap gap = GapOf(rule.rule.prefix);
  KeptPrefix kept = {.rule = rule.rule,
                     .oldest_revision = gap.oldest_revision,
                     .oldest_time = gap.oldest_time,
                     .cut_short = rule.cut_short,
                     .lost = gap.cause == HistoryGap::Cause::kLost,
                     .counted = sweeps().empty()};
  if (rule.rule.age > Duration::zero())
    kept.rule.max_bytes = keep::BudgetOf(rule.rule);
  if (gap.oldest_revision == Revision(1))
    kept.oldest_time = ShownTime(WithTime(Revision(2)));
  if (rule.owner == 0) return kept;
  const keep::Usage usage = progress_->UsageOf(rule.owner);
  kept.bytes = usage.bytes;
  kept.versions = usage.versions;
  // A rule's history is complete only from the revision on at which all of its
  // keys can be read, so each lost or shortened part raises the result.
  const auto raise = [&kept](const keep::Floor& floor, bool* cause) {
    if (floor.revision <= kept.oldest_revision) return;
    kept.oldest_revision = floor.revision;
    kept.oldest_time = ShownTime(floor);
    *cause = true;
  };
  const KeyBounds keys = rule.keys();
  for (const keep::Loss& loss : progress_->losses) {
    if (!loss.keys.Within(keys).empty()) raise(loss.until, &kept.lost);
  }
  for (const keep::Region& region : policy().regions) {
    if (region.owner == rule.owner && region.is_cut())
      raise(region.floor, &kept.cut_short);
  }
  return kept;
}

std::vector<KeptPrefix> KeptState::ListRules() const {
  std::vector<KeptPrefix> rules;
  for (const keep::Region& region : policy().regions) {
    if (!region.removed) rules.push_back(Describe(region));
  }
  return rules;
}

Status KeptState::AddJournalTimes(Revision first, Revision last,
                                  keep::JournalReader* journal,
                                  TimeSearch* search) const {
  const auto for_each = [this](Revision from, const TimeTree::Visit& visit) {
    return keep::ForEachRow(
        view(), keep::JournalRowKey(keep::kSummaryRow, {from, 0}),
        [&](auto key, auto value) -> StatusOr<bool> {
          ASSIGN_OR_RETURN(const TimeSpan span,
                           keep::DecodeRow<TimeSpan>(key, value));
          return visit(span);
        });
  };
  const auto add_each = [&](Revision from, Revision to) {
    TimeSearch::Feeder feeder(search);
    return journal->ForEachTime(
        from, to, [&](Revision at, int64_t micros) { feeder.Add(at, micros); });
  };
  return keyspace_.kept_times.Search({progress_, for_each, add_each}, first,
                                     std::min(last, intact()), search);
}

// A floor is the oldest readable revision of some keys, and the journal lacks
// their changes up to it. So the result may be at or after a floor only if
// `micros` is at or after that floor's time. In that case the result must not
// be before the floor, or a read would be refused needlessly.
Status KeptState::Narrow(int64_t micros, keep::JournalReader* journal,
                         TimeBounds* bounds) const {
  if (bounds->ambiguous) return Status::Ok();
  const auto reach = [&](const keep::Floor& floor) {
    if (floor.micros <= micros && floor.revision <= bounds->latest) {
      bounds->earliest = std::max(bounds->earliest, floor.revision);
    }
  };
  reach(policy().held);
  // If a repair has recorded the span of missing history, its end has no time.
  if (progress_->gap.micros != 0) reach(progress_->gap);
  for (const keep::Loss& loss : progress_->losses) {
    reach(loss.until);
    if (micros < loss.unlisted.micros &&
        loss.unlisted.micros != keep::kUnknownTime)
      bounds->latest = std::clamp(loss.unlisted.revision - 1, bounds->earliest,
                                  bounds->latest);
  }
  for (const keep::Region& region : policy().regions) reach(region.floor);
  if (bounds->earliest == bounds->latest) return Status::Ok();
  const auto is_unlisted = [bounds](const keep::Loss& loss) {
    return loss.unlisted.revision <= bounds->latest &&
           bounds->earliest < loss.until.revision;
  };
  // Where the journal may be incomplete, a missing entry does not prove that no
  // kept key has changed.
  if (bounds->latest > intact() ||
      std::ranges::any_of(progress_->losses, is_unlisted))
    return Status::Ok();
  // A repair may have lost whole blocks of the journal before the end of
  // Progress::gap. There, two entries are known to be consecutive only if one
  // block has both.
  const bool in_gap = bounds->earliest < progress_->gap.revision;
  ASSIGN_OR_RETURN(const auto entries,
                   journal->From({bounds->earliest + (in_gap ? 0 : 1), 0}));
  const auto next = std::ranges::upper_bound(entries, EndOf(bounds->earliest),
                                             {}, &keep::JournalEntry::id);
  if (in_gap && (next == entries.begin() || next == entries.end()))
    return Status::Ok();
  if (next == entries.end() || next->id.main > bounds->latest)
    bounds->latest = bounds->earliest;
  return Status::Ok();
}

}  // namespace strata::engine
