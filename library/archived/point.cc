#include "library/archived/point.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/stamp.h"
#include "library/archived/archive_db.h"
#include "library/archived/replays.h"

namespace strata::archived {
namespace {

class PointFinder {
 public:
  PointFinder(std::unique_ptr<Replays> replays, const archive::Target& target,
              const LiveCluster& cluster)
      : replays_(std::move(replays)), target_(target), cluster_(cluster) {}

  StatusOr<ArchivePoint> Find(const std::string& url) && {
    const auto plan =
        archive::PlanRestore(replays_->archive(), catalog(), target_);
    if (plan.status().code() == Code::kOutOfRange)
      return FindInFirstBase(plan.status());
    RETURN_IF_ERROR(plan.status());
    if (cluster_.id != 0 && !LeadsToCluster(plan->timeline)) {
      return FailedPreconditionError(
                 Format("timeline {} of {} belongs to cluster {}, but this is "
                        "cluster {}",
                        archive::TimelineText(plan->timeline), url,
                        HexId(plan->cluster.value()), HexId(cluster_.id)))
          .WithReason(Reason::kForeignHistory);
    }
    RETURN_IF_ERROR(CheckReachesTime(*plan));
    for (const std::string& warning : plan->warnings) replays_->Warn(warning);
    return Open(plan->timeline);
  }

 private:
  const archive::Catalog& catalog() const { return replays_->catalog(); }

  // Whether `id` is a timeline of the live cluster, or an ancestor of one.
  bool LeadsToCluster(archive::TimelineId id) const {
    for (const archive::TimelineInfo& own : catalog().timelines) {
      if (own.record.cluster.value() != cluster_.id) continue;
      const archive::TimelineInfo* at = &own;
      for (size_t i = 0; at != nullptr && i < catalog().timelines.size(); ++i) {
        if (at->id() == id) return true;
        at = catalog().Find(at->record.parent.timeline);
      }
    }
    return false;
  }

  // The cluster shows whether there are changes after the archive's end.
  Status CheckReachesTime(const archive::RestorePlan& plan) const {
    if (!plan.after_end || cluster_.id == 0) return Status::Ok();
    const Revision live = cluster_.revision;
    const auto continues = [&plan](const archive::TimelineInfo& other) {
      return other.record.parent.timeline == plan.timeline &&
             other.record.created > plan.target.time;
    };
    if (live <= plan.end.revision ||
        std::ranges::any_of(catalog().timelines, continues)) {
      return Status::Ok();
    }
    return FailedPreconditionError(
        Format("the state at that time is unknown, because the archive ends "
               "before it. It is between {} and the cluster's revision {}; "
               "wait until that is archived, or choose a revision with --to",
               archive::PositionText(plan.end), live));
  }

  const archive::TimelineInfo* FirstTimeline() const {
    for (const archive::TimelineInfo& timeline : catalog().timelines) {
      if (!timeline.bases.empty() &&
          archive::TimelineText(timeline.id()).starts_with(target_.timeline) &&
          (cluster_.id == 0 || LeadsToCluster(timeline.id()))) {
        return &timeline;
      }
    }
    return nullptr;
  }

  StatusOr<ArchivePoint> FindInFirstBase(const Status& refusal) {
    const archive::TimelineInfo* const timeline = FirstTimeline();
    if (timeline == nullptr) return refusal;
    const archive::Position& first = timeline->bases.front().position;
    if (target_.revision.value_or(first.revision) >= first.revision &&
        target_.time.value_or(first.time) >= first.time) {
      return refusal;
    }
    StatusOr<ArchivePoint> point = Open(timeline->id());
    const Status read = point.ok()
                            ? point->db->NewView(point->revision).status()
                            : point.status();
    if (read.reason() == Reason::kCompacted) return refusal;
    RETURN_IF_ERROR(read);
    // A time before the first write is a mistake, not a wish for no keys.
    if (target_.time && point->revision <= Revision(1)) return refusal;
    return point;
  }

  StatusOr<ArchivePoint> Open(archive::TimelineId id) {
    ArchivePoint point = {nullptr, {}, archive::TimelineText(id)};
    ASSIGN_OR_RETURN(point.db,
                     OpenArchiveDb(std::move(replays_), point.timeline));
    point.revision = target_.revision.value_or(point.db->revision());
    if (target_.time) {
      ASSIGN_OR_RETURN(point.revision, point.db->RevisionAt(
                                           engine::TimestampOf(*target_.time)));
    }
    return point;
  }

  std::unique_ptr<Replays> replays_;
  const archive::Target& target_;
  const LiveCluster& cluster_;
};

}  // namespace

StatusOr<ArchivePoint> OpenArchivePoint(Options options,
                                        const archive::Target& target,
                                        const LiveCluster& cluster) {
  const std::string url = options.archive.url;
  ASSIGN_OR_RETURN(auto replays, Replays::Open(std::move(options)));
  return PointFinder(std::move(replays), target, cluster).Find(url);
}

}  // namespace strata::archived
