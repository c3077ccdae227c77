#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "base/status.h"
#include "extras/proxy/watch/watcher.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

// Before a watcher joins a group, checks that its token may read the range, and
// fetches the current revision. Otherwise it could receive forbidden events, or
// events from before its creation. The check is cheap for the member. Bound to
// the channel's thread.
class WatchAuthorizer {
 public:
  using Done =
      std::function<void(const StatusOr<etcdserverpb::ResponseHeader>&)>;

  explicit WatchAuthorizer(client::Channel* channel) : channel_(channel) {}

  // Calls `done` later, unless this object is destroyed first. Identical checks
  // that arrive while one is in flight share the next request.
  void Ask(const std::string& token, const WatchedRange& range, Done done);

 private:
  struct Question {
    bool asked = false;
    std::vector<Done> asking;   // for the request in flight
    std::vector<Done> waiting;  // for the next one
  };
  struct Key {
    std::string token, key, end;
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  void Send(const Key& key);
  void Answered(const Key& key, const StatusOr<std::string>& answer);

  client::Channel* const channel_;
  std::map<Key, Question> questions_;
  Lifetime lifetime_;
};

}  // namespace strata::proxy
