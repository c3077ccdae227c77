#pragma once

#include <functional>
#include <future>

#include "base/loop.h"

namespace strata {

// Posts `function` to `loop`, and blocks until it has run. By then the
// functions that were posted earlier have run too.
// REQUIRES: another thread runs `loop`
inline void RunAndWait(Loop* loop, const std::function<void()>& function) {
  std::promise<void> done;
  loop->Post([&] {
    function();
    done.set_value();
  });
  done.get_future().wait();
}

}  // namespace strata
