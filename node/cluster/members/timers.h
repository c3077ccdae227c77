#pragma once

#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "base/loop.h"

namespace strata::node {

// The timers of a member. After Stop() none of them fires any more, so what
// they call may then be destroyed. Bound to the member's loop.
class Timers {
 public:
  explicit Timers(Loop* loop) : loop_(loop) {}
  Timers(const Timers&) = delete;
  Timers& operator=(const Timers&) = delete;

  // Runs `function` once after `delay`. Does nothing after Stop().
  void After(Duration delay, std::function<void()> function) {
    if (stopped_) return;
    const auto id = std::make_shared<Loop::TimerId>();
    *id = loop_->After(delay, [this, id, function = std::move(function)] {
      pending_.erase(*id);
      if (!stopped_) function();
    });
    pending_.insert(*id);
  }

  void Stop() {
    stopped_ = true;
    for (const Loop::TimerId timer : pending_) loop_->Cancel(timer);
  }
  bool stopped() const { return stopped_; }

 private:
  Loop* const loop_;
  std::set<Loop::TimerId> pending_;
  bool stopped_ = false;
};

}  // namespace strata::node
