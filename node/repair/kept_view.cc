#include "node/repair/kept_view.h"

#include <algorithm>
#include <utility>

#include "engine/meta.h"
#include "engine/store/restore.h"

namespace strata::node::repair {

StatusOr<std::unique_ptr<KeptView>> KeptView::Open(Draft* draft) {
  std::unique_ptr<KeptView> kept(new KeptView());
  ASSIGN_OR_RETURN(kept->view_, draft->Commit());
  ASSIGN_OR_RETURN(auto plan, keep::ReadPlan(kept->view()));
  if (!plan) return std::unique_ptr<KeptView>();
  kept->plan_ = *std::move(plan);
  ASSIGN_OR_RETURN(kept->progress_, keep::ReadProgress(kept->view()));
  ASSIGN_OR_RETURN(
      kept->compacted_,
      engine::ReadCompaction(kept->view(), engine::meta::kScheduledCompact));
  // Raise `saved` as the store does when it opens. No rule keeps anything
  // before the lowest floor (oldest readable revision), so nothing there
  // remains to be saved.
  kept->progress_.saved = std::max(
      kept->progress_.saved, kept->plan_.policy.LowestFloor(kept->compacted_));
  return kept;
}

bool KeptView::HasLoss(std::string_view key, Revision at) const {
  return at < progress_.gap.revision ||
         std::ranges::any_of(
             progress_.losses,
             [&](const keep::Loss& loss) {
               return loss.keys.Contains(key) && loss.Hides(at, at);
             });
}

}  // namespace strata::node::repair
