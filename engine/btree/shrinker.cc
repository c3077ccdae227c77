#include "engine/btree/shrinker.h"

#include <algorithm>
#include <utility>

namespace strata::engine::btree {
namespace {

// After this many commits, no meta uses a page that was freed before them.
constexpr int kSettleCommits = 3;
// Each round leaves less to move. The shrink ends after this many in any case.
constexpr int kMaxRounds = 8;
// A round that a view has held up proves nothing. But under constant writes,
// readers that keep moving to newer states hold up every round.
constexpr int kMaxRestarts = 4;
constexpr uint64_t kSmallestStep = 8;

// The file is short enough with this many pages.
uint64_t Goal(uint64_t live) { return live + live / 16 + 8; }
// A round moves the pages from this one on.
uint64_t Target(uint64_t live) { return 2 + live + live / 32 + 2; }

}  // namespace

StatusOr<Shrinker::Step> Shrinker::Next(const PageSource& source, PageId root,
                                        const File& file, uint64_t budget) {
  if (phase_ == Phase::kSettle) return Settle(file);
  // The pages that a step frees are reusable three commits later, so steps must
  // be small compared with the file.
  budget = std::max(kSmallestStep, std::min(budget, file.live / 16));
  Step step;
  ASSIGN_OR_RETURN(step.touches, pass_.Next(source, root, budget));
  if (pass_.done()) {
    phase_ = Phase::kSettle;
    settled_ = 0;
  }
  step.commit = step.touches.pages > 0;
  return step;
}

Shrinker::Step Shrinker::Settle(const File& file) {
  Step step;
  if (settled_ < kSettleCommits) {
    ++settled_;
    settled_tx_ = file.tx + 1;
    step.commit = true;
    return step;
  }
  const uint64_t pages = std::max(file.pages, file.high_water);
  if (pages <= Goal(file.live)) {
    step.done = true;
  } else if (file.view_is_old_after < settled_tx_) {
    step.blocked = true;
    if (rounds_ > 0 && restarts_++ < kMaxRestarts) rounds_ = 0;
  } else if (rounds_ == kMaxRounds || (rounds_ > 0 && pages >= before_)) {
    // A view that was too brief to count as old may have delayed the result.
    step.done = std::exchange(settled_again_, true);
    settled_ = 0;
  } else {
    settled_again_ = false;
    ++rounds_;
    before_ = pages;
    pass_ = LeafPass::MoveFrom(PageId(Target(file.live)));
    phase_ = Phase::kPass;
  }
  return step;
}

}  // namespace strata::engine::btree
