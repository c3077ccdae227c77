#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"
#include "extras/archive/restore/plan.h"

// Which histories fit a target. The numbers of timelines decide nothing.
namespace strata::archive {
namespace {

using Timelines = std::vector<const TimelineInfo*>;

bool HadBase(const TimelineInfo& timeline) {
  return !timeline.bases.empty() || (timeline.head.ok() && timeline.head->base);
}

// A crash can leave a timeline with only its record.
bool HasChanges(const TimelineInfo& timeline) {
  return timeline.expired_before != kWholeTimeline &&
         (HadBase(timeline) || timeline.last_segment);
}

int64_t BeginTime(const TimelineInfo& timeline) {
  if (timeline.bases.empty()) return timeline.record.created;
  return std::min(timeline.record.created, timeline.bases[0].position.time);
}

// Whether `child` has all of `parent`, or an operator has replaced `parent` by
// it, and `parent` was not written since.
bool Succeeds(const TimelineInfo& child, const TimelineInfo& parent) {
  const Timeline& record = child.record;
  if (record.parent.timeline != parent.id()) return false;
  if (record.parent.position.index >= parent.End().index) return true;
  // Members that stop one after another hold elections that the first misses.
  const Revision fork = record.parent.position.revision;
  const bool has_all_keys = fork != Revision() && fork == parent.End().revision;
  if (!record.restored() && !record.recovered() &&
      !(record.forced && has_all_keys)) {
    return false;
  }
  if (record.parent.end == LogIndex()) {
    return parent.End().time <= record.created;
  }
  return parent.End().index <= record.parent.end;
}

// The timeline's history gave out the revisions above this one.
Revision InheritedRevision(const Catalog& catalog,
                           const TimelineInfo& timeline) {
  const Origin& origin = timeline.record.parent;
  if (origin.new_revision != Revision()) return origin.new_revision - 1;
  const TimelineInfo* const parent = catalog.Find(origin.timeline);
  Revision inherited = origin.position.revision;
  if (parent == nullptr) return inherited;
  const auto note = [&](const Position& point) {
    if (point.index > origin.position.index) return;
    inherited = std::max(inherited, point.revision);
  };
  for (const BaseName& base : parent->bases) note(base.position);
  note(parent->End());
  return inherited;
}

// A history counts even if the revision cannot be restored from it.
Timelines WithRevision(const Catalog& catalog, const Timelines& all,
                       Revision revision) {
  Timelines wrote, inherited;
  for (const TimelineInfo* const each : all) {
    if (revision > each->HighestRevision()) continue;
    if (revision > InheritedRevision(catalog, *each)) {
      wrote.push_back(each);
    } else if (!each->bases.empty() &&
               each->bases[0].position.revision <= revision) {
      inherited.push_back(each);
    }
  }
  return wrote.empty() ? inherited : wrote;
}

// Returns the timelines that had begun at `time`, and had no successor then.
Timelines CurrentAt(Timelines all, int64_t time) {
  std::erase_if(all,
                [time](const auto* each) { return BeginTime(*each) > time; });
  Timelines current;
  for (const TimelineInfo* const each : all) {
    const auto succeeds = [each](const auto* other) {
      return Succeeds(*other, *each);
    };
    if (std::ranges::none_of(all, succeeds)) current.push_back(each);
  }
  return current.empty() ? all : current;  // a cycle
}

std::string OriginText(const TimelineInfo& timeline) {
  if (!timeline.record_status.ok()) return timeline.record_status.message();
  const Timeline& record = timeline.record;
  std::string text = "began without a known parent";
  if (record.parent.timeline != TimelineId()) {
    const Position& fork = record.parent.position;
    text = record.forced ? "forced to a new cluster" : "branched";
    if (record.recovered()) text = "recovered";
    if (record.restored()) text = "restored or promoted";
    text += Format(" from {}", TimelineText(record.parent.timeline));
    if (fork.revision != Revision()) {
      text += Format(" after revision {}", fork.revision);
    }
  }
  text += Format(" at {}, by cluster {}", TimeText(record.created),
                 HexId(record.cluster.value()));
  if (record.history != 0)
    text += Format(", lineage {}", HexId(record.history));
  return text;
}

std::string ListingOf(const Timelines& timelines) {
  std::string text;
  for (const TimelineInfo* const each : timelines) {
    text += Format("  {}: {}\n    {} to {}\n", TimelineText(each->id()),
                   OriginText(*each),
                   each->bases.empty() ? "no base; changes up"
                                       : PositionText(each->bases[0].position),
                   PositionText(each->End()));
  }
  return text;
}

StatusOr<const TimelineInfo*> NamedTimeline(const Archive& archive,
                                            const Catalog& catalog,
                                            const std::string& digits) {
  const TimelineInfo* named = nullptr;
  for (const TimelineInfo& timeline : catalog.timelines) {
    if (!TimelineText(timeline.id()).starts_with(digits)) continue;
    if (named != nullptr) {
      return InvalidArgumentError(Format(
          "several timelines begin with {}; give more digits", Quoted(digits)));
    }
    named = &timeline;
  }
  if (named != nullptr) return named;
  return NotFoundError(
      Format("{} has no timeline {}; `stratautl archive list` shows them",
             archive.UrlOf(""), Quoted(digits)));
}

// The error for a timeline that may be the newest, but cannot be placed.
Status UnreadableRecord(const TimelineInfo& timeline) {
  const Status& status = timeline.record_status;
  if (status.code() == Code::kFailedPrecondition) {
    return status.WithMessage(
        Format("{}; until then nothing can be restored", status.message()));
  }
  return DataLossError(
      Format("{}, so the timelines cannot be ordered; with --timeline {}, the "
             "last point that can be restored is {}",
             status.message(), TimelineText(timeline.id()),
             PositionText(timeline.End())));
}

// If none fits, the one whose range explains that best.
const TimelineInfo* NearestTo(const Timelines& all, const Target& target) {
  const TimelineInfo* nearest = all.front();
  for (const TimelineInfo* const each : all) {
    if (!each->bases.empty() && !target.IsBeyond(each->bases[0].position)) {
      nearest = each;
    }
  }
  return nearest;
}

}  // namespace

StatusOr<const TimelineInfo*> ChooseTimeline(const Archive& archive,
                                             const Catalog& catalog,
                                             const Target& target) {
  if (catalog.timelines.empty()) return NoArchiveError(archive);
  if (!target.timeline.empty()) {
    return NamedTimeline(archive, catalog, target.timeline);
  }
  Timelines all;
  for (const TimelineInfo& timeline : catalog.timelines) {
    if (HasChanges(timeline)) all.push_back(&timeline);
  }
  if (std::ranges::none_of(all,
                           [](const auto* each) { return HadBase(*each); })) {
    return NotFoundError(
        Format("{} has no base yet; `stratactl endpoint status` shows whether "
               "the server fails to upload one",
               archive.UrlOf("")));
  }
  Timelines fit = all;
  if (target.revision) {
    fit = WithRevision(catalog, all, *target.revision);
  } else if (!target.index) {
    fit = CurrentAt(all, target.time.value_or(INT64_MAX));
  }
  if (fit.empty()) fit = {NearestTo(all, target)};
  if (fit.size() > 1) {
    return FailedPreconditionError(
               Format("{} lineages in {} fit:\n"
                      "{}A disk was rolled back or copied, a member restarted "
                      "empty, a replaced primary came back, a restore was "
                      "repeated, or two clusters share the URL; choose one "
                      "with --timeline",
                      fit.size(), archive.UrlOf(""), ListingOf(fit)))
        .WithReason(Reason::kTimelineRequired);
  }
  const TimelineInfo* const chosen = fit.front();
  if (!chosen->record_status.ok()) return UnreadableRecord(*chosen);
  if (HadBase(*chosen)) return chosen;
  return OutOfRangeError(
             Format("timeline {} has no base yet. The archive has:\n"
                    "{}Wait for that base, or choose another with --timeline",
                    TimelineText(chosen->id()), ListingOf(all)))
      .WithReason(Reason::kTimelineRequired);
}

}  // namespace strata::archive
