#pragma once

#include <functional>
#include <memory>

#include "base/loop.h"

namespace strata::rpc {

// Checks for a leader once per election timeout and reports three misses in a
// row, as etcd does before it ends the streams that require a leader.
// Thread-safe.
class LeaderMonitor {
 public:
  static constexpr int kTimeouts = 3;

  // `lost` is called on `loop`, once for each such run of misses.
  LeaderMonitor(Loop* loop, Duration election_timeout,
                std::function<bool()> has_leader, std::function<void()> lost);
  // Neither callback runs after this returns. Must not be called on the loop.
  ~LeaderMonitor();

 private:
  struct State;

  const std::shared_ptr<State> state_;
};

}  // namespace strata::rpc
