#ifndef STRATA_PROXY_WATCH_WATCHER_H_
#define STRATA_PROXY_WATCH_WATCHER_H_

#include <compare>
#include <cstdint>
#include <string>

#include "base/status.h"
#include "proto/rpc.pb.h"
#include "proxy/watch/batch.h"

namespace strata::proxy {

// The id in a response that is about no single watcher, or an unknown one.
inline constexpr int64_t kNoWatcher = -1;

class Group;
struct Watcher;

// What clients share a member's watcher by.
struct WatchedRange {
  std::string key = {};
  std::string end = {};
  bool prev_kv = false;

  friend auto operator<=>(const WatchedRange&, const WatchedRange&) = default;
};

// Who has watchers: a client's stream. Called on the channel's thread, and must
// not call back at once.
class WatcherOwner {
 public:
  virtual ~WatcherOwner() = default;

  // The member watches for it.
  virtual void OnCreated(Watcher* watcher) = 0;
  // The member does not, and says why. The watcher has left.
  virtual void OnRefused(Watcher* watcher,
                         const etcdserverpb::WatchResponse& answer) = 0;
  // Its group has something for it.
  virtual void OnReady(Watcher* watcher) = 0;
  // Who asked for progress: all that came before is at its group.
  virtual void OnProgress(const etcdserverpb::ResponseHeader& header) = 0;
  // The cluster has had no leader for long, or could not be reached. They go on
  // when it can, for whoever waits for that.
  virtual void OnNoLeader() = 0;
  // None of them goes on.
  virtual void OnLost(const Status& why) = 0;
};

// A client's watcher. Its owner's; the rest is for the group that it is in.
struct Watcher {
  WatcherOwner* const owner;
  const WatcherForm form;
  const WatchedRange range;
  // All before this revision has been told.
  int64_t next = 0;
  bool created = false;   // and its client knows
  bool canceled = false;  // by its client, before that
  bool queued = false;    // its owner is about to read for it

  Group* group = nullptr;
  uint64_t sequence = 0;  // of the group's batch that it reads next
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_WATCH_WATCHER_H_
