#include "extras/archive/restore/doubts.h"

#include <algorithm>
#include <cstdlib>

#include "base/format.h"
#include "extras/archive/format/cursor.h"

namespace strata::archive {
namespace {

// Earlier releases wrote these for entries that they recovered from the log.
bool IsRecovery(const JumpName& jump) { return !jump.backward() && !jump.step; }

std::string JumpText(const JumpName& jump) {
  return Format("at entry {} the archiver's clock jumped from {} to {}",
                jump.index, TimeText(jump.from), TimeText(jump.to));
}

bool Cancels(const JumpName& first, const JumpName& second) {
  return first.backward() != second.backward() && first.index < second.index &&
         first.from <= second.to &&
         std::abs((first.to - first.from) + (second.to - second.from)) <=
             kTimeTolerance;
}

int64_t EarliestCommit(const TimelineInfo& timeline,
                       const ArchivedEntry& archived) {
  for (const JumpName& jump : timeline.jumps) {
    if (IsRecovery(jump) && jump.index <= archived.entry.index &&
        jump.to == archived.time) {
      return jump.from;
    }
  }
  return archived.time - archived.uncertainty;
}

// The last entry that may have been committed by `time`, or a later point.
StatusOr<Position> LatestPossible(const Archive& archive,
                                  const TimelineInfo& timeline, int64_t time,
                                  LogIndex other_clock, Position last) {
  Cursor cursor(&archive, {.timeline = timeline.id(),
                           .after = last,
                           .until = timeline.End().index,
                           .prefetch = 0});
  for (;;) {
    const StatusOr<Segment> segment = cursor.Next();
    if (!segment.ok() && !EndsTimeline(segment.status())) {
      return segment.status();
    }
    if (!segment.ok() || segment->entries.empty()) return timeline.End();
    for (const ArchivedEntry& archived : segment->entries) {
      const int64_t earliest = EarliestCommit(timeline, archived);
      const bool comparable = archived.entry.index < other_clock;
      if (earliest == archived.time || (comparable && earliest >= time)) {
        return last;
      }
      last = archived.position();
    }
  }
}

}  // namespace

// Nothing shows which side of a single jump is wrong. If the clock went back by
// mistake, the true times of the repeated interval follow that interval.
std::vector<ClockFault> ClockFaults(std::vector<JumpName> jumps) {
  std::erase_if(jumps, [](const JumpName& jump) {
    return IsRecovery(jump) || jump.from < 0 || jump.to < 0;
  });
  std::vector<ClockFault> faults;
  for (size_t i = 0; i < jumps.size(); ++i) {
    const JumpName& jump = jumps[i];
    ClockFault fault = {.first = jump.index,
                        .last = jump.index,
                        .from = jump.from,
                        .to = jump.to,
                        .text = JumpText(jump)};
    if (i + 1 < jumps.size() && Cancels(jump, jumps[i + 1])) {
      ++i;
      fault.last = jumps[i].index;
      fault.to = jumps[i].to;
    } else if (jump.backward()) {
      fault.from = jump.to;
      fault.to =
          jump.from + std::min(jump.from - jump.to, INT64_MAX - jump.from);
    } else {
      fault.skipped = jump.to - jump.from;
    }
    faults.push_back(fault);
  }
  return faults;
}

Status UnknownTimeError(int64_t time, const std::string& why,
                        const Position& earliest, const Position& latest) {
  return FailedPreconditionError(Format(
      "the state at {} is unknown, because {}. It is between {} and {}; choose "
      "a revision with --to",
      TimeText(time), why, PositionText(earliest), PositionText(latest)));
}

Status CheckCommitTimes(const Archive& archive, const TimelineInfo& timeline,
                        int64_t time, LogIndex other_clock, RestorePlan* plan) {
  ASSIGN_OR_RETURN(
      const Position latest,
      LatestPossible(archive, timeline, time, other_clock, plan->end));
  if (latest.index == plan->end.index) return Status::Ok();
  const std::string why =
      "the archiving member was down, cut off or behind then";
  if (latest.revision != plan->end.revision || latest.revision == Revision()) {
    return UnknownTimeError(time, why, plan->end, latest);
  }
  plan->warnings.push_back(Format(
      "{}; no key has changed in that interval, but leases and users may have",
      why));
  return Status::Ok();
}

Status CheckTimeAfterEnd(const Catalog& catalog, const TimelineInfo& timeline,
                         int64_t time, RestorePlan* plan) {
  const Position end = timeline.End();
  if (plan->end.index < end.index || time <= plan->end.time) {
    return Status::Ok();
  }
  for (const TimelineInfo& next : catalog.timelines) {
    const Origin& origin = next.record.parent;
    const bool may_follow =
        origin.timeline == timeline.id() ||
        (origin.timeline == TimelineId() && plan->target.timeline.empty());
    if (!may_follow || &next == &timeline || next.bases.empty() ||
        next.bases[0].position.time <= time) {
      continue;
    }
    const Position& first = next.bases[0].position;
    const Revision unchanged =
        next.record.restored()
            ? std::max(origin.new_revision, origin.position.revision)
            : end.revision;
    if (first.revision == unchanged) continue;
    return UnknownTimeError(
        time,
        Format("nothing was archived between timelines {} and {}",
               TimelineText(timeline.id()), TimelineText(next.id())),
        end, first);
  }
  plan->after_end = true;
  plan->warnings.push_back(
      Format("the timeline ends at {}, before that time; any later changes "
             "were not archived, and are missing",
             PositionText(end)));
  return Status::Ok();
}

}  // namespace strata::archive
