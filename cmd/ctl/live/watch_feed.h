#pragma once

#include <functional>

#include "cmd/ctl/live/loop_bound.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/watches.h"

namespace strata::ctl {

// client::Watches for commands, which run on another thread and use protobuf
// messages. Thread-safe. No sink is called after the destructor has returned.
class WatchFeed {
 public:
  // Gets events, progress notifications and a last response that is `canceled`,
  // on the channel's thread. Returning false stops reading until ReadMore.
  using Sink = std::function<bool(const etcdserverpb::WatchResponse&)>;

  explicit WatchFeed(client::Channel* channel) : watches_(channel) {}

  void Add(const etcdserverpb::WatchCreateRequest& request, Sink sink);
  void RequestProgress() { watches_.Post(&client::Watches::RequestProgress); }
  void ReadMore() { watches_.Post(&client::Watches::ReadMore); }

 private:
  LoopBound<client::Watches> watches_;
};

}  // namespace strata::ctl
