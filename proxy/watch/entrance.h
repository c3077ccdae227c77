#ifndef STRATA_PROXY_WATCH_ENTRANCE_H_
#define STRATA_PROXY_WATCH_ENTRANCE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/channel.h"
#include "proto/rpc.pb.h"
#include "proxy/watch/watcher.h"

namespace strata::proxy {

// What the cluster says before a client's watcher may join others: that its own
// token lets it read the range, and which revision is the last one now. Without
// the one a watcher would see what it may not, without the other what happened
// before it was made. A member does next to nothing for it. Bound to the
// channel's thread.
class Entrance {
 public:
  using Done =
      std::function<void(const StatusOr<etcdserverpb::ResponseHeader>&)>;

  explicit Entrance(client::Channel* channel) : channel_(channel) {}
  ~Entrance() { *alive_ = false; }

  // `done` is called later, unless this is gone by then. Those who ask the same
  // while an answer is awaited get the next one, together.
  void Ask(const std::string& token, const WatchedRange& range, Done done);

 private:
  struct Question {
    bool asked = false;
    std::vector<Done> asking;   // for the answer that is awaited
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
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_WATCH_ENTRANCE_H_
