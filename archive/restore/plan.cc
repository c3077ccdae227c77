#include "archive/restore/plan.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "archive/format/cursor.h"
#include "archive/format/holes.h"
#include "archive/restore/doubts.h"
#include "base/text.h"

namespace strata::archive {
namespace {

constexpr int64_t kRevisionMargin = 1'000'000'000;
// A timeline has replaced another that ended within this time of its beginning,
// once it has outlived it by as long.
constexpr int64_t kOutlivedNanos = int64_t{60} * 1'000'000'000;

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

// One search for each stretch of the timeline that has the target. Never empty.
std::vector<Search> SearchesFor(const TimelineInfo& timeline,
                                const Target& target) {
  std::vector<Search> searches = {{.target = target}};
  if (!target.time) return searches;
  for (const JumpName& jump : timeline.jumps) {
    if (!jump.backward()) continue;
    if (Search& last = searches.back(); last.limit > jump.index) {
      last.limit = jump.index;
      if (jump.from <= *target.time) searches.pop_back();
    }
    if (jump.to <= *target.time) searches.push_back({target, jump.index});
  }
  return searches;
}

bool AreRelated(const Catalog& catalog, const TimelineInfo& a,
                const TimelineInfo& b) {
  return catalog.Lineage(a.id()).back() == catalog.Lineage(b.id()).back();
}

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

// The first point of `timeline`, or of the oldest ancestor after `older` that
// it continues without a restore.
Position Beginning(const Catalog& catalog, const TimelineInfo& timeline,
                   const TimelineInfo& older) {
  Position first;
  for (const TimelineId id : catalog.Lineage(timeline.id())) {
    const TimelineInfo* const each = catalog.Find(id);
    if (each == nullptr || each < &older) break;
    if (!each->bases.empty()) first = each->bases.front().position;
    if (each->record.parent.position.revision != Revision()) break;
  }
  return first;
}

// Empty if `newer` may have begun with the data of `older`, as after a restore
// of its last snapshot, or a rejoin.
std::string WhyNotContinued(const Catalog& catalog, const TimelineInfo& older,
                            const TimelineInfo& newer) {
  if (AreRelated(catalog, older, newer)) return "";
  const Position first = Beginning(catalog, newer, older);
  if (first.revision >= older.HighestRevision()) return "";
  return "; the second began at " + PositionText(first) +
         ", without the latest data of the first. Probably a member lost its "
         "data and restarted empty, an older snapshot was restored, or another "
         "cluster uses this URL";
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
    const bool competes = other.record_status.ok() && MayHave(other, target);
    const bool replaced =
        other_end - kOutlivedNanos <= chosen.record.created &&
        other_end <= std::min(chosen.End().time, limit) - kOutlivedNanos;
    std::string why;
    if (competes && overlaps && !replaced) {
      why = "; both were written at the same time";
    } else if (competes && other.record.cluster != chosen.record.cluster &&
               !AreRelated(catalog, chosen, other)) {
      why = "; they belong to different clusters";
    } else if (competes) {
      why = WhyNotContinued(catalog, other, chosen);
    }
    if (why.empty() && !target.index) continue;
    return FailedPreconditionError(
        "timeline " + TimelineText(other.id()) + " ends at " +
        PositionText(other.End()) + ", and timeline " +
        TimelineText(chosen.id()) + " at " + PositionText(chosen.End()) + why +
        ", so choose one with --timeline");
  }
  return Status::Ok();
}

std::vector<std::string> WarningsAbout(const Catalog& catalog,
                                       const TimelineInfo& chosen,
                                       const Target& target) {
  std::vector<std::string> warnings;
  if (target.time) warnings = DoubtsAboutTime(catalog, chosen, *target.time);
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
    if (&other == &chosen || !MayHave(other, target)) continue;
    if (target.revision) {
      warnings.push_back(name + " has that revision too (see --timeline)");
    } else if (!AreRelated(catalog, chosen, other)) {
      warnings.push_back(name + " ends at " + PositionText(other.End()) +
                         ", and is not known to be related to the chosen one; "
                         "either may be another cluster's (see --timeline)");
    } else if (other.End().time > chosen.record.created) {
      warnings.push_back(name +
                         " was still written after the chosen one had "
                         "begun, up to " +
                         PositionText(other.End()) + " (see --timeline)");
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
                                  plan->segment_bytes += name.bytes;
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
  if (!found.ok()) return WithLastPoint(found.status(), plan->end);
  if (!target.revision && !target.index) return Status::Ok();
  return OutOfRangeError(
      archive.UrlOf(TimelineFolder(plan->timeline)) +
      " does not reach that far; the last point that can be restored is " +
      PositionText(plan->end));
}

// Where times repeat, takes the point that is closest to the target.
Status FindPoint(const Archive& archive, const TimelineInfo& timeline,
                 RestorePlan* plan) {
  const RestorePlan empty = *plan;
  for (const Search& search : SearchesFor(timeline, empty.target)) {
    RestorePlan found = empty;
    ASSIGN_OR_RETURN(found.bases, BasesUpTo(archive, timeline, search));
    if (found.bases.empty()) continue;
    RETURN_IF_ERROR(FindEnd(archive, timeline, search, &found));
    if (found.end.time >= plan->end.time) *plan = std::move(found);
  }
  return plan->bases.empty() ? NoBase(archive, timeline) : Status::Ok();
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
  Status found = FindPoint(archive, *timeline, &plan);
  if (!timeline->bases.empty() && timeline->head.ok() && timeline->head->base &&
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
