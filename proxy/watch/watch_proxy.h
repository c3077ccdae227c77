#ifndef STRATA_PROXY_WATCH_WATCH_PROXY_H_
#define STRATA_PROXY_WATCH_WATCH_PROXY_H_

#include <map>
#include <memory>
#include <string>

#include "base/logger.h"
#include "client/channel.h"
#include "proxy/cluster/callers.h"
#include "proxy/watch/entrance.h"
#include "proxy/watch/upstream.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

struct WatchCounts {
  uint64_t shared_events = 0;   // told to one more client than the first
  int64_t shared_watchers = 0;  // clients' beyond those at the members
};

// etcdserverpb.Watch for the clients of a proxy. However many of a user's
// watch a range, the cluster has one watcher for them. Each client has what a
// member promises: all events from its start on, in order, each once; that of
// a compaction; filters, previous values, fragments, progress.
//
//   WatchCall (of a client) -> Group (of a range) -> Upstream (of a user)
//
// What waits for a client is bounded by its group. One that reads too slowly
// leaves it and is told the rest by a watcher of its own, until it has caught
// up.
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
    return {.shared_events = world_.shared_events,
            .shared_watchers = world_.shared_watchers};
  }

 private:
  friend class WatchCall;

  // Of the user whose token it is. Shared by the user's calls: the last one
  // ends it.
  std::shared_ptr<Upstream> UpstreamOf(const std::string& token);

  const Callers* const callers_;
  WatchWorld world_;
  Entrance entrance_;
  std::map<std::string, std::weak_ptr<Upstream>> upstreams_;  // by identity
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_WATCH_WATCH_PROXY_H_
