#include "extras/archive/restore/plan.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/format.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/format/holes.h"
#include "extras/archive/restore/doubts.h"
#include "extras/archive/restore/entry_times.h"

namespace strata::archive {
namespace {

// A target within the entries from `first` to before `limit`, whose times do
// not go back. Earlier entries come before it, and later ones are beyond it.
struct Search {
  Target target = {};
  LogIndex first = {};
  LogIndex limit = LogIndex(UINT64_MAX);

  bool IsBeyond(const Position& position) const {
    return position.index >= limit ||
           (position.index >= first && target.IsBeyond(position));
  }
};

std::vector<std::string> WarningsAbout(const Archive& archive,
                                       const Catalog& catalog,
                                       const TimelineInfo& chosen,
                                       const Target& target) {
  std::vector<std::string> warnings;
  for (const Status& status : {chosen.record_status, chosen.head.status()}) {
    if (!status.ok()) warnings.push_back(status.message());
  }
  if (!target.timeline.empty()) return warnings;
  for (const TimelineInfo& other : catalog.timelines) {
    if (&other > &chosen && other.bases.empty() &&
        other.expired_before != kWholeTimeline) {
      warnings.push_back(
          Format("timeline {} is newer, but has no base to restore from",
                 TimelineText(other.id())));
    }
  }
  if (!target.revision && !target.time &&
      std::ranges::count(catalog.promotions, chosen.id()) > 0) {
    warnings.push_back(
        Format("{} records that a standby was promoted, and this archive has "
               "none of its writes",
               archive.UrlOf(PromotionName(chosen.id()))));
  }
  return warnings;
}

Status NoBase(const Archive& archive, const TimelineInfo& timeline) {
  const std::string url = archive.UrlOf(TimelineFolder(timeline.id()));
  if (!timeline.bases.empty()) {
    return OutOfRangeError(
        Format("the earliest point that {} has is {}", url,
               PositionText(timeline.bases.front().position)));
  }
  const Status lost = timeline.CheckEnd(archive);
  const Status why =
      lost.ok() ? NotFoundError(Format("{} has no base", url)) : lost;
  return why.WithMessage(
      Format("{}; no point of this timeline can be restored", why.message()));
}

// A base may have its time from another member's clock, so the segments decide.
StatusOr<bool> IsBaseBeyond(const Archive& archive, const BaseName& base,
                            const Search& search) {
  const LogIndex index = base.position.index;
  const bool by_name = search.IsBeyond(base.position);
  if (!search.target.time || index == LogIndex()) return by_name;
  std::optional<SegmentName> next;
  RETURN_IF_ERROR(archive.ForEachSegment(base.timeline, index - 1,
                                         [&next](const SegmentName& name) {
                                           next = name;
                                           return false;
                                         }));
  if (next && !search.IsBeyond(next->last)) return false;
  if (!next || by_name || next->first > index) return by_name;
  const StatusOr<Segment> segment = archive.GetSegment(*next);
  if (IsBadObject(segment.status())) return by_name;
  RETURN_IF_ERROR(segment.status());
  return search.IsBeyond(segment->entries[index - next->first].position());
}

// Newest first.
StatusOr<std::vector<BaseName>> BasesUpTo(const Archive& archive,
                                          const TimelineInfo& timeline,
                                          const Search& search) {
  std::vector<BaseName> bases;
  for (auto base = timeline.bases.rbegin(); base != timeline.bases.rend();
       ++base) {
    if (search.target.revision && base->position.revision == Revision())
      continue;
    if (bases.empty()) {
      ASSIGN_OR_RETURN(const bool beyond, IsBaseBeyond(archive, *base, search));
      if (beyond) continue;
    }
    bases.push_back(*base);
  }
  return bases;
}

// Advances plan->end over whole segments, by their names.
Status SkipSegments(const Archive& archive, LogIndex until,
                    const Search& search, RestorePlan* plan) {
  size_t unconnected = 0;
  return archive.ForEachSegment(plan->timeline, plan->end.index,
                                [&](const SegmentName& name) {
                                  if (name.last.index > until) return false;
                                  // A long segment that closes the hole may
                                  // sort later.
                                  if (name.first > plan->end.index + 1)
                                    return ++unconnected < kListPage;
                                  unconnected = 0;
                                  ++plan->segments;
                                  if (search.IsBeyond(name.last)) return false;
                                  plan->end = name.last;
                                  return true;
                                });
}

// Advances plan->end entry by entry. Returns whether one is beyond the target.
StatusOr<bool> SkipEntries(const Archive& archive, const TimelineInfo& timeline,
                           const Search& search, RestorePlan* plan) {
  const LogIndex last = timeline.End().index;
  Cursor cursor(&archive, {.timeline = plan->timeline,
                           .after = plan->end,
                           .until = last,
                           .prefetch = 0});
  while (plan->end.index < last) {
    ASSIGN_OR_RETURN(const Segment segment, cursor.Next());
    if (segment.entries.empty()) {
      return ExplainHole(archive, plan->timeline, timeline.gaps,
                         plan->end.index + 1, last);
    }
    for (const ArchivedEntry& archived : segment.entries) {
      if (search.IsBeyond(archived.position())) return true;
      plan->end = archived.position();
    }
  }
  RETURN_IF_ERROR(timeline.CheckEnd(archive));
  return false;
}

Status WithNextBase(const Status& error, const TimelineInfo& timeline,
                    LogIndex after) {
  for (const BaseName& base : timeline.bases) {
    if (base.position.index <= after) continue;
    return error.WithMessage(Format("{}, and the first after it is {}",
                                    error.message(),
                                    PositionText(base.position)));
  }
  return error;
}

Status FindEnd(const Archive& archive, const TimelineInfo& timeline,
               const Search& search, RestorePlan* plan) {
  const Target& target = search.target;
  plan->end = plan->bases.front().position;
  RETURN_IF_ERROR(SkipSegments(archive, timeline.End().index, search, plan));
  if (target.index == plan->end.index) return Status::Ok();
  const StatusOr<bool> found = SkipEntries(archive, timeline, search, plan);
  if (found.ok() && *found) return Status::Ok();
  if (!found.ok() && !EndsTimeline(found.status())) return found.status();
  if (target.revision == plan->end.revision ||
      target.index == plan->end.index) {
    if (IsBadObject(found.status())) {
      plan->warnings.push_back(found.status().message());
    }
    return Status::Ok();
  }
  if (!found.ok()) {
    return WithNextBase(WithLastPoint(found.status(), plan->end), timeline,
                        plan->end.index);
  }
  if (!target.revision && !target.index) return Status::Ok();
  return OutOfRangeError(Format(
      "{} does not reach that far; the last point that can be restored is {}",
      archive.UrlOf(TimelineFolder(plan->timeline)), PositionText(plan->end)));
}

Status FindPoint(const Archive& archive, const TimelineInfo& timeline,
                 const Search& search, RestorePlan* plan) {
  ASSIGN_OR_RETURN(plan->bases, BasesUpTo(archive, timeline, search));
  if (plan->bases.empty()) return NoBase(archive, timeline);
  return FindEnd(archive, timeline, search, plan);
}

// The bounds are the points for `time` by the clock before and after the fault.
Status RefuseClockFault(const Archive& archive, const TimelineInfo& timeline,
                        const ClockFault& fault, int64_t time) {
  const auto point = [&](const Search& search, const Position& otherwise) {
    RestorePlan plan{.timeline = timeline.id()};
    return FindPoint(archive, timeline, search, &plan).ok() ? plan.end
                                                            : otherwise;
  };
  const int64_t later = time + std::min(fault.skipped, INT64_MAX - time);
  return UnknownTimeError(
      time, fault.text,
      point({.target = {.time = time - fault.skipped}, .limit = fault.first},
            timeline.bases.front().position),
      point({.target = {.time = later}, .first = fault.last}, timeline.End()));
}

Status FindTime(const Archive& archive, const Catalog& catalog,
                const TimelineInfo& timeline, int64_t time, RestorePlan* plan) {
  if (timeline.bases.empty()) return NoBase(archive, timeline);
  Search search{.target = plan->target};
  std::string unexplained;
  for (const ClockFault& fault : ClockFaults(timeline.jumps)) {
    if (fault.from <= time && time < fault.to) {
      return RefuseClockFault(archive, timeline, fault, time);
    }
    if (time < fault.from) search.limit = std::min(search.limit, fault.first);
    if (fault.last < search.limit) search.first = fault.last;
    if (!fault.corrected()) unexplained = fault.text;
  }
  if (!unexplained.empty()) {
    plan->warnings.push_back(
        Format("{}, so the times before or after that may be wrong by as much",
               unexplained));
  }
  RETURN_IF_ERROR(FindPoint(archive, timeline, search, plan));
  ASSIGN_OR_RETURN(const bool exact, FollowEntryTimes(archive, timeline, time,
                                                      search.limit, plan));
  if (!exact) {
    RETURN_IF_ERROR(
        CheckCommitTimes(archive, timeline, time, search.limit, plan));
  }
  return CheckTimeAfterEnd(catalog, timeline, time, plan);
}

}  // namespace

bool Target::IsBeyond(const Position& position) const {
  return (revision && position.revision > *revision) ||
         (time && position.time > *time) || (index && position.index > *index);
}

StatusOr<RestorePlan> PlanRestore(const Archive& archive,
                                  const Catalog& catalog,
                                  const Target& target) {
  ASSIGN_OR_RETURN(const TimelineInfo* const timeline,
                   ChooseTimeline(archive, catalog, target));
  RestorePlan plan{
      .timeline = timeline->id(),
      .cluster = timeline->record.cluster,
      .target = target,
      .warnings = WarningsAbout(archive, catalog, *timeline, target),
      .timeline_end = timeline->End().index};
  Status found =
      target.time ? FindTime(archive, catalog, *timeline, *target.time, &plan)
                  : FindPoint(archive, *timeline, {.target = target}, &plan);
  if (!timeline->bases.empty() && timeline->head.ok() && timeline->head->base &&
      timeline->head->base->position.index >= timeline->expired_before &&
      std::ranges::count(timeline->bases, *timeline->head->base) == 0) {
    plan.warnings.push_back(Format(
        "{} is missing", archive.UrlOf(timeline->head->base->ToString())));
    found = found.WithContext(
        Format("{}, and from an older base", plan.warnings.back()));
  }
  RETURN_IF_ERROR(found);
  return plan;
}

bool EndsTimeline(const Status& status) {
  return IsBadObject(status) || status.code() == Code::kOutOfRange;
}

Status WithLastPoint(const Status& error, const Position& last) {
  return error.WithMessage(
      Format("{}; the last point before it that can be restored is {}",
             error.message(), PositionText(last)));
}

RestorePlan PlanBetween(const TimelineInfo& timeline, LogIndex from,
                        const Position& end) {
  RestorePlan plan = {.timeline = timeline.id(), .end = end};
  for (const BaseName& base : timeline.bases) {
    if (base.position.index <= from) plan.bases.push_back(base);
  }
  std::ranges::reverse(plan.bases);
  return plan;
}

}  // namespace strata::archive
