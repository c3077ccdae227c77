#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/logger.h"
#include "extras/proxy/cluster/callers.h"
#include "extras/proxy/watch/upstream.h"
#include "extras/proxy/watch/watch_authorizer.h"
#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

struct WatchCounts {
  uint64_t shared_events = 0;   // deliveries beyond an event's first
  int64_t shared_watchers = 0;  // client watchers minus upstream ones
};

// Serves etcdserverpb.Watch. A user's watchers of the same range share one
// upstream watcher. Each client gets a member's guarantees: every event from
// its start revision, in order and once, or a compaction error. Filters,
// previous values, fragments and progress notifications are supported.
//
//   WatchCall (of a client) -> Group (of a range) -> Upstream (of a user)
//
// Each group has a bounded buffer. A client that reads too slowly leaves its
// group, and uses a separate upstream watcher until it has caught up.
class WatchProxy {
 public:
  // `channel` and `callers` outlive this.
  WatchProxy(client::Channel* channel, const Callers* callers,
             uint64_t max_request_bytes, Logger* logger);
  // On the channel's thread. REQUIRES: no call is left
  ~WatchProxy();

  rpc::StreamMethod Watch();

  // On the channel's thread.
  WatchCounts counts() const {
    return {.shared_events = deps_.shared_events,
            .shared_watchers = deps_.shared_watchers};
  }

 private:
  friend class WatchCall;

  // Returns the Upstream of the token's user, which lives until that user's
  // last call ends.
  std::shared_ptr<Upstream> UpstreamOf(const std::string& token);

  const Callers* const callers_;
  WatchDeps deps_;
  WatchAuthorizer authorizer_;
  std::map<std::string, std::weak_ptr<Upstream>> upstreams_;  // by identity
};

}  // namespace strata::proxy
