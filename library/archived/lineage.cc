#include "library/archived/lineage.h"

#include <algorithm>

#include "base/format.h"
#include "extras/archive/format/survey.h"

namespace strata::archived {
namespace {

// Drops what comes after the point at which `child` has branched off.
void CutAtFork(const archive::TimelineInfo& child,
               std::vector<Stretch>* stretches) {
  const archive::Origin& fork = child.record.parent;
  if (stretches->empty() || fork.new_revision > stretches->back().last.revision)
    return;
  std::erase_if(*stretches, [&fork](const Stretch& stretch) {
    return stretch.timeline->id() == fork.timeline &&
           stretch.base.index > fork.position.index;
  });
  if (!stretches->empty() &&
      stretches->back().timeline->id() == fork.timeline &&
      stretches->back().last.index > fork.position.index) {
    stretches->back().last = fork.position;
  }
}

Status AddStretches(Replays* replays, const archive::TimelineInfo& timeline,
                    std::vector<Stretch>* stretches) {
  RETURN_IF_ERROR(replays->options().Report({"listing the archive"}));
  ASSIGN_OR_RETURN(const archive::Survey survey,
                   archive::SurveyTimeline(replays->archive(), timeline));
  for (const Status& problem : survey.problems)
    replays->Warn(problem.message());
  for (const archive::RestorableRange& range : survey.ranges) {
    stretches->push_back({&timeline, range.first, range.first});
    const auto extend = [&](const archive::Position& to) {
      const archive::Position from = stretches->back().last;
      if (from.index < to.index && to.index <= range.last.index)
        stretches->push_back({&timeline, from, to});
    };
    for (const archive::BaseName& base : timeline.bases) extend(base.position);
    extend(range.last);
  }
  // Entries that were read back from the log have no recorded revision.
  for (Stretch& stretch : *stretches) {
    if (stretch.last.revision != Revision()) continue;
    ASSIGN_OR_RETURN(const auto scratch,
                     replays->Run(archive::PlanBetween(
                         *stretch.timeline, stretch.base.index, stretch.last)));
    stretch.last = scratch->position();
  }
  return Status::Ok();
}

}  // namespace

StatusOr<std::vector<Stretch>> ListStretches(Replays* replays,
                                             const std::string& timeline) {
  const archive::Catalog& catalog = replays->catalog();
  ASSIGN_OR_RETURN(const archive::TimelineInfo* const newest,
                   archive::ChooseTimeline(replays->archive(), catalog,
                                           {.timeline = timeline}));
  const std::vector<archive::TimelineId> ids = catalog.Lineage(newest->id());
  std::vector<Stretch> stretches;
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    const archive::TimelineInfo* const each = catalog.Find(*id);
    if (each == nullptr) continue;
    CutAtFork(*each, &stretches);
    RETURN_IF_ERROR(AddStretches(replays, *each, &stretches));
  }
  if (stretches.empty() || stretches.back().timeline != newest) {
    return NotFoundError(
        Format("timeline {} has no usable base; `stratautl archive list` shows "
               "what --timeline can choose",
               archive::TimelineText(newest->id())));
  }
  if (const Status end = newest->CheckEnd(replays->archive()); !end.ok())
    replays->Warn(end.message());
  return stretches;
}

}  // namespace strata::archived
