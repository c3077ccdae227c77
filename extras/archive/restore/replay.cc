#include "extras/archive/restore/replay.h"

#include <vector>

#include "base/format.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/format/holes.h"

namespace strata::archive {
namespace {

Status ReplaySegments(const Archive& archive, const RestorePlan& plan,
                      const ReplayOptions& options, Cursor* cursor,
                      Replayer* replayer) {
  const LogIndex start = replayer->position().index;
  while (replayer->position().index < plan.end.index) {
    RETURN_IF_ERROR(
        options.Report({"replaying", replayer->position().index - start,
                        plan.end.index - start}));
    ASSIGN_OR_RETURN(const Segment segment, cursor->Next());
    if (segment.entries.empty()) {
      ASSIGN_OR_RETURN(const auto gaps, archive.ListGaps(plan.timeline));
      return ExplainHole(archive, plan.timeline, gaps,
                         cursor->position().index + 1, plan.end.index);
    }
    RETURN_IF_ERROR(replayer->Apply(segment.entries, plan.target.revision));
    if (replayer->position().index < cursor->position().index) break;
  }
  return cursor->CheckOverlaps(replayer->position().index);
}

// `bad_base` is the error that led to this base, if it is not the plan's first.
Status ReplayFromBase(const Archive& archive, const RestorePlan& plan,
                      const ReplayOptions& options, const Status& bad_base,
                      Replayer* replayer) {
  Cursor cursor(&archive, {.timeline = plan.timeline,
                           .after = replayer->position(),
                           .until = plan.end.index,
                           .on_skipped = options.warn});
  Status status = ReplaySegments(archive, plan, options, &cursor, replayer);
  const Position& applied = replayer->position();
  const Position& read = cursor.position();
  const bool reached = plan.target.revision == applied.revision;
  if (status.ok() && plan.target.revision && !reached) {
    return OutOfRangeError(Format("{} skips that revision, at {}",
                                  archive.UrlOf(TimelineFolder(plan.timeline)),
                                  PositionText(applied)));
  }
  if (status.ok() || !EndsTimeline(status)) return status;
  // The unreadable entries come after the wanted revision.
  if (reached && read.index == applied.index) {
    options.Warn(status);
    return Status::Ok();
  }
  return WithLastPoint(
      bad_base.ok()
          ? status
          : bad_base.WithMessage(Format("{}, and from an older base: {}",
                                        bad_base.message(), status.message())),
      read.index < applied.index ? read : applied);
}

}  // namespace

StatusOr<std::unique_ptr<Replayer>> ReplayPlan(const Archive& archive,
                                               const RestorePlan& plan,
                                               const std::string& directory,
                                               const ReplayOptions& options) {
  std::vector<Status> bad_bases;
  for (const BaseName& base : plan.bases) {
    auto replayer = Replayer::Open(archive, base, directory, options);
    if (!replayer.ok()) {
      if (!IsBadObject(replayer.status())) return replayer;
      bad_bases.push_back(replayer.status());
      continue;
    }
    RETURN_IF_ERROR(ReplayFromBase(archive, plan, options,
                                   bad_bases.empty() ? Status() : bad_bases[0],
                                   replayer->get()));
    for (const Status& bad : bad_bases) {
      options.Warn(bad.WithContext("used an older base"));
    }
    return replayer;
  }
  if (bad_bases.empty()) return InvalidArgumentError("the plan has no base");
  return bad_bases[0].WithMessage(Format(
      "{}; there is no usable older base, so no point up to {} can be restored",
      bad_bases[0].message(), PositionText(plan.end)));
}

Status ContinueReplay(const Archive& archive, const RestorePlan& plan,
                      const ReplayOptions& options, Replayer* replayer) {
  return ReplayFromBase(archive, plan, options, Status::Ok(), replayer);
}

}  // namespace strata::archive
