#include "extras/proxy/endpoint_picker.h"

#include <algorithm>
#include <utility>

namespace strata::proxy {

EndpointPicker::EndpointPicker(std::vector<EndpointShare> shares,
                               uint64_t random_seed)
    : shares_(std::move(shares)),
      alive_(shares_.size(), true),
      random_(random_seed) {}

std::optional<size_t> EndpointPicker::Pick(const std::vector<bool>& tried) {
  std::vector<size_t> candidates = Candidates(tried, /*alive=*/true);
  if (candidates.empty()) candidates = Candidates(tried, /*alive=*/false);
  if (candidates.empty()) return std::nullopt;
  uint64_t sum = 0;
  for (const size_t each : candidates) sum += shares_[each].weight;
  return sum == 0 ? InTurn(candidates) : ByWeight(candidates, sum);
}

// Returns the eligible endpoints of the best priority.
std::vector<size_t> EndpointPicker::Candidates(const std::vector<bool>& tried,
                                               bool alive) const {
  std::vector<size_t> candidates;
  for (size_t i = 0; i < shares_.size(); ++i) {
    if (tried[i] || alive_[i] != alive) continue;
    if (!candidates.empty()) {
      const uint16_t best = shares_[candidates.front()].priority;
      if (shares_[i].priority > best) continue;
      if (shares_[i].priority < best) candidates.clear();
    }
    candidates.push_back(i);
  }
  return candidates;
}

size_t EndpointPicker::ByWeight(const std::vector<size_t>& candidates,
                                uint64_t sum) {
  uint64_t left = random_.Below(sum);
  for (const size_t each : candidates) {
    if (left < shares_[each].weight) return each;
    left -= shares_[each].weight;
  }
  return candidates.back();
}

size_t EndpointPicker::InTurn(const std::vector<size_t>& candidates) {
  // Round-robin: continue after the previous pick.
  const auto found = std::ranges::lower_bound(candidates, next_);
  const size_t picked = found == candidates.end() ? candidates.front() : *found;
  next_ = picked + 1;
  return picked;
}

}  // namespace strata::proxy
