#ifndef STRATA_PROXY_ENDPOINT_PICKER_H_
#define STRATA_PROXY_ENDPOINT_PICKER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/random.h"

namespace strata::proxy {

// What DNS says of an endpoint beside its address (RFC 2782).
struct EndpointShare {
  uint16_t priority = 0;  // those with the lowest go first
  uint16_t weight = 0;    // how often, among them; 0: in turn
};

// Which endpoint the next connection goes to: in turn, or by weight, among
// those that are alive. Decides only. Used by one thread.
class EndpointPicker {
 public:
  // Endpoints go by their place in `shares`.
  EndpointPicker(std::vector<EndpointShare> shares, uint64_t random_seed);

  // The next one for a connection that has tried `tried` of them in vain. One
  // that rests is tried if no other is left: it may be back before its time.
  // Nothing: all were tried.
  std::optional<size_t> Pick(const std::vector<bool>& tried);

  void SetAlive(size_t endpoint, bool alive) { alive_[endpoint] = alive; }
  bool IsAlive(size_t endpoint) const { return alive_[endpoint]; }
  size_t size() const { return shares_.size(); }

 private:
  std::vector<size_t> Candidates(const std::vector<bool>& tried,
                                 bool alive) const;
  size_t ByWeight(const std::vector<size_t>& candidates, uint64_t sum);
  size_t InTurn(const std::vector<size_t>& candidates);

  const std::vector<EndpointShare> shares_;
  std::vector<bool> alive_;
  size_t next_ = 0;
  Random random_;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_ENDPOINT_PICKER_H_
