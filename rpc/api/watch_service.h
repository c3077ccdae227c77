#pragma once

#include <cstdint>
#include <vector>

#include "base/limits.h"
#include "engine/watch/watch_hub.h"
#include "node/node.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

struct WatchServiceOptions {
  // Larger responses are fragmented for watchers that accept fragments.
  uint64_t max_request_bytes = limits::kMaxRequestBytes;
};

// etcdserverpb.Watch: a stream of watch requests and events. Thread-safe.
//
// A client's backlog is bounded: a few responses in the transport's queue, the
// responses to its own requests (reading pauses if there are too many), and
// otherwise only a position in the store's changes.
class WatchService {
 public:
  WatchService(node::Node* node, WatchServiceOptions options)
      : node_(node), options_(options) {}

  // The service outlives its streams.
  StreamMethod Watch();

 private:
  class Handler;

  node::Node* const node_;
  const WatchServiceOptions options_;
};

}  // namespace strata::rpc
