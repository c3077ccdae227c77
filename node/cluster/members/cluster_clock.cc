#include "node/cluster/members/cluster_clock.h"

#include <algorithm>
#include <functional>
#include <vector>

namespace strata::node {

Duration ClusterClock::Reading::SkewOf(Duration offset) const {
  if (offset > most) return offset - most;
  return offset < least ? offset - least : Duration::zero();
}

int64_t ClusterClock::WallNow() const {
  const Reading agreed = Agreed();
  const int64_t local = loop_->WallNow();
  if (agreed.most == Duration::max()) return local;
  const Duration skew = agreed.SkewOf(Duration(local) - loop_->Now());
  return std::chrono::abs(skew) <= kTolerance ? local : local - skew.count();
}

void ClusterClock::SetOthers(std::span<const Reading> others, size_t majority) {
  if (others.size() < majority) {
    least_ = Duration::min();
    most_ = Duration::max();
    return;
  }
  std::vector<Reading> sorted(others.begin(), others.end());
  std::ranges::sort(sorted, std::greater(), &Reading::least);
  least_ = sorted[majority - 1].least;
  std::ranges::sort(sorted, std::less(), &Reading::most);
  most_ = sorted[majority - 1].most;
}

}  // namespace strata::node
