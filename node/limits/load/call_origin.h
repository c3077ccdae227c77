#pragma once

#include <functional>

namespace strata::node {

// The thread that received a call. A call that has waited for the node's loop
// returns there for the rest of its work, which then spreads over the cores and
// does not delay the applying of entries.
class CallOrigin {
 public:
  virtual ~CallOrigin() = default;
  // Runs `rest` once: on that thread, or inline if waking it would cost more.
  // Any thread. REQUIRES: the call has no response yet.
  virtual void Resume(std::function<void()> rest) = 0;
};

}  // namespace strata::node
