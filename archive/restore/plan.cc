#include "archive/restore/plan.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "archive/format/cursor.h"
#include "archive/format/holes.h"
#include "base/text.h"

namespace strata::archive {
namespace {

constexpr int64_t kRevisionMargin = 1'000'000'000;
// A timeline has replaced another once it has outlived it by this long.
constexpr int64_t kOutlivedNanos = int64_t{60} * 1'000'000'000;

bool HadBase(const TimelineInfo& timeline) {
  return !timeline.bases.empty() ||
         (timeline.expired_before != kWholeTimeline && timeline.head.ok() &&
          timeline.head->base);
}

bool MayHave(const TimelineInfo& timeline, const Target& target) {
  if (!HadBase(timeline)) return false;
  if (target.time) return timeline.record.created <= *target.time;
  if (!target.revision) return true;
  return *target.revision <= timeline.HighestRevision() &&
         (timeline.bases.empty() ||
          timeline.bases.front().position.revision <= *target.revision);
}

StatusOr<const TimelineInfo*> NamedTimeline(const Archive& archive,
                                            const Catalog& catalog,
                                            const std::string& digits) {
  const TimelineInfo* named = nullptr;
  for (const TimelineInfo& timeline : catalog.timelines) {
    if (!TimelineText(timeline.id()).starts_with(digits)) continue;
    if (named != nullptr) {
      return InvalidArgumentError("several timelines begin with " +
                                  Quoted(digits) + "; give more digits");
    }
    named = &timeline;
  }
  if (named != nullptr) return named;
  return NotFoundError(archive.UrlOf("") + " has no timeline " +
                       Quoted(digits) +
                       "; `stratautl archive list` shows them");
}

// The error for a timeline that may be the newest, but cannot be placed.
Status UnreadableRecord(const TimelineInfo& timeline) {
  const Status& status = timeline.record_status;
  if (status.code() == Code::kFailedPrecondition) {
    return Status(status.code(),
                  status.message() + "; until then nothing can be restored");
  }
  return DataLossError(
      status.message() +
      ", so the timelines cannot be ordered; with --timeline " +
      TimelineText(timeline.id()) +
      ", the last point that can be restored is " +
      PositionText(timeline.End()));
}

Status CheckUnambiguous(const Catalog& catalog, const TimelineInfo& chosen,
                        const Target& target) {
  if (!chosen.record_status.ok()) return UnreadableRecord(chosen);
  const int64_t limit = target.time.value_or(INT64_MAX);
  for (const TimelineInfo& other : catalog.timelines) {
    if (&other == &chosen || !HadBase(other)) continue;
    const int64_t other_end = std::min(other.End().time, limit);
    const bool overlaps = other_end > chosen.record.created;
    if (overlaps && !other.record_status.ok()) return UnreadableRecord(other);
    const bool concurrent =
        overlaps && MayHave(other, target) &&
        std::min(chosen.End().time, limit) - kOutlivedNanos < other_end;
    if (!concurrent && !target.index) continue;
    return FailedPreconditionError(
        "timeline " + TimelineText(other.id()) + " ends at " +
        PositionText(other.End()) + ", and timeline " +
        TimelineText(chosen.id()) + " at " + PositionText(chosen.End()) +
        (concurrent ? "; both were written at the same time" : "") +
        ", so choose one with --timeline");
  }
  return Status::Ok();
}

std::vector<std::string> WarningsAbout(const Catalog& catalog,
                                       const TimelineInfo& chosen,
                                       const Target& target) {
  std::vector<std::string> warnings;
  for (const Status& status : {chosen.record_status, chosen.head.status()}) {
    if (!status.ok()) warnings.push_back(status.message());
  }
  if (!target.timeline.empty()) return warnings;
  for (const TimelineInfo& other : catalog.timelines) {
    const std::string name = "timeline " + TimelineText(other.id());
    if (&other > &chosen && other.bases.empty() &&
        other.expired_before != kWholeTimeline) {
      warnings.push_back(name + " is newer, but has no base to restore from");
    }
    if (&other != &chosen && target.revision && MayHave(other, target)) {
      warnings.push_back(name + " has that revision too (see --timeline)");
    }
  }
  return warnings;
}

Status NoBase(const Archive& archive, const TimelineInfo& timeline) {
  const std::string url = archive.UrlOf(TimelineFolder(timeline.id()));
  if (!timeline.bases.empty()) {
    return OutOfRangeError("the earliest point that " + url + " has is " +
                           PositionText(timeline.bases.front().position));
  }
  const Status lost = timeline.CheckEnd(archive);
  return Status(lost.ok() ? Code::kNotFound : lost.code(),
                (lost.ok() ? url + " has no base" : lost.message()) +
                    "; no point of this timeline can be restored");
}

// Advances plan->end over whole segments, by their names.
Status SkipSegments(const Archive& archive, LogIndex until, RestorePlan* plan) {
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
                                  plan->segment_bytes += name.bytes;
                                  if (plan->target.IsBeyond(name.last))
                                    return false;
                                  plan->end = name.last;
                                  return true;
                                });
}

// Advances plan->end entry by entry. Returns whether one is beyond the target.
StatusOr<bool> SkipEntries(const Archive& archive, const TimelineInfo& timeline,
                           RestorePlan* plan) {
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
      if (plan->target.IsBeyond(archived.position())) return true;
      plan->end = archived.position();
    }
  }
  RETURN_IF_ERROR(timeline.CheckEnd(archive));
  return false;
}

Status FindEnd(const Archive& archive, const TimelineInfo& timeline,
               RestorePlan* plan) {
  const Target& target = plan->target;
  RETURN_IF_ERROR(SkipSegments(archive, timeline.End().index, plan));
  if (target.index == plan->end.index) return Status::Ok();
  const StatusOr<bool> found = SkipEntries(archive, timeline, plan);
  if (found.ok() && *found) return Status::Ok();
  if (!found.ok() && !EndsTimeline(found.status())) return found.status();
  if (target.revision == plan->end.revision ||
      target.index == plan->end.index) {
    if (IsBadObject(found.status())) {
      plan->warnings.push_back(found.status().message());
    }
    return Status::Ok();
  }
  if (!found.ok()) return WithLastPoint(found.status(), plan->end);
  if (!target.revision && !target.index) return Status::Ok();
  return OutOfRangeError(
      archive.UrlOf(TimelineFolder(plan->timeline)) +
      " does not reach that far; the last point that can be restored is " +
      PositionText(plan->end));
}

}  // namespace

bool Target::IsBeyond(const Position& position) const {
  return (revision && position.revision > *revision) ||
         (time && position.time > *time) || (index && position.index > *index);
}

StatusOr<const TimelineInfo*> ChooseTimeline(const Archive& archive,
                                             const Catalog& catalog,
                                             const Target& target) {
  if (!target.timeline.empty()) {
    return NamedTimeline(archive, catalog, target.timeline);
  }
  const TimelineInfo* chosen = nullptr;
  const TimelineInfo* nearest = nullptr;  // explains why there is none
  for (const TimelineInfo& timeline : catalog.timelines) {
    if (MayHave(timeline, target)) chosen = &timeline;
    const bool begins_later =
        !timeline.bases.empty() && target.IsBeyond(timeline.bases[0].position);
    if (HadBase(timeline) && (nearest == nullptr || !begins_later)) {
      nearest = &timeline;
    }
  }
  if (chosen == nullptr) chosen = nearest;
  if (chosen == nullptr) {
    return NotFoundError(archive.UrlOf("") +
                         " has no base yet; check the URL, and that stratad "
                         "runs with --archive-url");
  }
  RETURN_IF_ERROR(CheckUnambiguous(catalog, *chosen, target));
  return chosen;
}

StatusOr<RestorePlan> PlanRestore(const Archive& archive,
                                  const Catalog& catalog,
                                  const Target& target) {
  ASSIGN_OR_RETURN(const TimelineInfo* const timeline,
                   ChooseTimeline(archive, catalog, target));
  RestorePlan plan{.timeline = timeline->id(),
                   .cluster = timeline->record.cluster,
                   .target = target,
                   .warnings = WarningsAbout(catalog, *timeline, target)};
  for (const BaseName& base : timeline->bases) {
    const bool unknown =
        target.revision && base.position.revision == Revision();
    if (!unknown && !target.IsBeyond(base.position)) plan.bases.push_back(base);
  }
  if (plan.bases.empty()) return NoBase(archive, *timeline);
  std::ranges::reverse(plan.bases);
  plan.end = plan.bases.front().position;
  Status found = FindEnd(archive, *timeline, &plan);
  if (timeline->head.ok() && timeline->head->base &&
      std::ranges::count(timeline->bases, *timeline->head->base) == 0) {
    plan.warnings.push_back(archive.UrlOf(timeline->head->base->ToString()) +
                            " is missing");
    found =
        found.WithContext(plan.warnings.back() + ", and from an older base");
  }
  RETURN_IF_ERROR(found);
  return plan;
}

bool EndsTimeline(const Status& status) {
  return IsBadObject(status) || status.code() == Code::kOutOfRange;
}

Status WithLastPoint(const Status& error, const Position& last) {
  return Status(error.code(),
                error.message() +
                    "; the last point before it that can be restored is " +
                    PositionText(last));
}

// Rounding keeps the result the same while a few more revisions are archived.
Revision RevisionBeyond(Revision highest) {
  const int64_t margins = std::min(highest.value() / kRevisionMargin + 2,
                                   INT64_MAX / kRevisionMargin);
  return Revision(margins * kRevisionMargin);
}

}  // namespace strata::archive
