#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "rpc/channel/channel.h"
#include "rpc/channel/waiter.h"

namespace strata::ctl {

// Lets another thread own an object that is bound to a channel's loop. The
// constructor and the destructor wait for the object's own to run there.
template <typename T>
class LoopBound {
 public:
  template <typename... Arguments>
  explicit LoopBound(client::Channel* channel, const Arguments&... arguments)
      : loop_(channel->loop()) {
    client::RunOnLoop(
        loop_, [&] { object_ = std::make_unique<T>(channel, arguments...); });
  }
  ~LoopBound() {
    client::RunOnLoop(loop_, [this] { object_ = nullptr; });
  }

  void Post(std::function<void(T&)> use) {
    loop_->Post([this, use = std::move(use)] { use(*object_); });
  }

 private:
  Loop* const loop_;
  std::unique_ptr<T> object_;
};

}  // namespace strata::ctl
