#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/random.h"

namespace strata::proxy {

// The priority and weight of an SRV record (RFC 2782).
struct EndpointShare {
  uint16_t priority = 0;  // the lowest is preferred
  uint16_t weight = 0;    // share within a priority; 0: round-robin
};

// Chooses a live endpoint for each connection, round-robin or by weight.
// Performs no I/O. Used by one thread.
class EndpointPicker {
 public:
  // An endpoint is identified by its index in `shares`.
  EndpointPicker(std::vector<EndpointShare> shares, uint64_t random_seed);

  // Returns an endpoint that is not in `tried`, or nullopt. An endpoint in
  // backoff is the last resort, because it may have recovered.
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
