#include "engine/keyspace/kept_state.h"

#include <algorithm>

#include "engine/keep/blocks.h"
#include "engine/keyspace/stamps.h"

namespace strata::engine {

KeptState::KeptState(const Keyspace& keyspace) : keyspace_(keyspace) {
  {
    const ReaderLock lock(&keyspace.lock);
    plan_ = keyspace.kept_plan;
    progress_ = keyspace.kept_progress;
    state_ = keyspace.state;
    compacted_ = keyspace.compacted;
    revision_ = keyspace.revision();
    pin_.emplace(&keyspace.pins, std::min(keyspace.saved, compacted_));
  }
  used_ = plan_ != nullptr;
  if (used_) return;
  plan_ = std::make_shared<keep::Plan>();
  progress_ = std::make_shared<keep::Progress>();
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

// Damage leaves the time unknown. The reads that need those rows report it.
keep::Floor KeptState::WithTime(Revision revision) const {
  if (revision <= Revision(1)) return {revision, 0};
  if (revision == policy().held.revision) return policy().held;
  StampReader stamps(keyspace_);
  const StatusOr<Stamp> stamp = stamps.At(revision);
  Stamp found = stamp.ok() ? *stamp : Stamp();
  if (!found.known() && used_) {
    keep::ForEachJournalEntry(view(), revision - 1,
                              [&](const keep::JournalEntry& entry) {
                                found.micros = entry.micros;
                                return false;
                              })
        .IgnoreError();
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
  if (progress_->gap.revision > floor.revision) {
    floor = progress_->gap;
    gap.cause = kLost;
  }
  gap.oldest_revision = floor.revision;
  gap.oldest_time = Stamp{.micros = floor.micros}.time();
  return gap;
}

std::vector<KeptPrefix> KeptState::ListRules() const {
  std::vector<KeptPrefix> rules;
  for (const keep::Region& region : policy().regions) {
    if (region.removed) continue;
    HistoryGap gap = GapOf(region.rule.prefix);
    if (gap.oldest_revision == Revision(1)) {
      gap.oldest_time = Stamp{.micros = WithTime(Revision(2)).micros}.time();
    }
    const keep::Usage usage =
        region.owner != 0 ? progress_->UsageOf(region.owner) : keep::Usage();
    rules.push_back({.rule = region.rule,
                     .oldest_revision = gap.oldest_revision,
                     .oldest_time = gap.oldest_time,
                     .bytes = static_cast<uint64_t>(usage.bytes),
                     .versions = static_cast<uint64_t>(usage.versions),
                     .cut_short = region.cut_short,
                     .lost = gap.cause == HistoryGap::Cause::kLost});
  }
  return rules;
}

Status KeptState::AddJournalTimes(TimeSearch* search) const {
  const auto for_each = [this](Revision from, const TimeTree::Visit& visit) {
    return keep::ForEachRow(
        view(), keep::JournalRowKey(keep::kSummaryRow, {from, 0}),
        [&](auto key, auto value) -> StatusOr<bool> {
          ASSIGN_OR_RETURN(const TimeSpan span,
                           keep::DecodeRow<TimeSpan>(key, value));
          return visit(span);
        });
  };
  const auto add_each = [&](Revision first, Revision last) {
    return keep::ForEachJournalEntry(
        view(), first - 1, [&](const keep::JournalEntry& entry) {
          if (entry.id.main <= last && Stamp{.micros = entry.micros}.known())
            search->Add(TimeSpan::Of(entry.id.main, entry.micros));
          return entry.id.main < last;
        });
  };
  return keyspace_.kept_times.Search({state_->view, for_each, add_each},
                                     Revision(), intact() - 1, search);
}

// The journal lacks a key's changes up to its floor. So the result may reach a
// floor only if the time has, and then it must.
Status KeptState::Narrow(int64_t micros, TimeBounds* bounds) const {
  if (bounds->ambiguous) return Status::Ok();
  const auto reach = [&](const keep::Floor& floor) {
    if (floor.micros <= micros && floor.revision <= bounds->latest) {
      bounds->earliest = std::max(bounds->earliest, floor.revision);
    }
  };
  reach(policy().held);
  reach(progress_->gap);
  for (const keep::Region& region : policy().regions) reach(region.floor);
  if (bounds->earliest == bounds->latest) return Status::Ok();
  bool changed = bounds->latest > intact();
  RETURN_IF_ERROR(keep::ForEachJournalEntry(
      view(), bounds->earliest, [&](const keep::JournalEntry& entry) {
        changed = changed || entry.id.main <= bounds->latest;
        return false;
      }));
  if (!changed) bounds->latest = bounds->earliest;
  return Status::Ok();
}

}  // namespace strata::engine
