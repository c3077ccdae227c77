#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "base/status.h"
#include "extras/proxy/watch/batch.h"
#include "node/proto/rpc.pb.h"

namespace strata::proxy {

// The watch ID in a response that concerns the whole stream, or an unknown
// watcher.
inline constexpr int64_t kNoWatcher = -1;

class Group;
struct Watcher;

// Watchers can share an upstream watcher if these fields are equal.
struct WatchedRange {
  std::string key = {};
  std::string end = {};
  bool prev_kv = false;

  friend auto operator<=>(const WatchedRange&, const WatchedRange&) = default;
};

// A client's stream, which owns watchers. Called on the channel's thread; must
// not call back synchronously.
class WatcherOwner {
 public:
  virtual ~WatcherOwner() = default;

  // The upstream watcher exists.
  virtual void OnCreated(Watcher* watcher) = 0;
  // The member has rejected the watcher, which has left its group.
  virtual void OnRefused(Watcher* watcher,
                         const etcdserverpb::WatchResponse& answer) = 0;
  // The watcher's group has a batch for it.
  virtual void OnReady(Watcher* watcher) = 0;
  // Responds to a progress request. All earlier events are in the groups.
  virtual void OnProgress(const etcdserverpb::ResponseHeader& header) = 0;
  // The cluster has been leaderless or unreachable for a while. The watchers
  // resume when it recovers, unless the owner ends them.
  virtual void OnNoLeader() = 0;
  // The owner's watchers cannot continue.
  virtual void OnLost(const Status& why) = 0;
};

// A client's watcher. Its stream owns it, and its group tracks its position.
struct Watcher {
  WatcherOwner* const owner;
  const WatchSpec spec;
  const WatchedRange range;
  // The first revision that has not been sent.
  int64_t next = 0;
  bool created = false;   // the client has been notified
  bool canceled = false;  // by the client, before it was created
  bool queued = false;    // in its owner's queue of ready watchers

  Group* group = nullptr;
  uint64_t sequence = 0;  // of the group's batch that it reads next
};

}  // namespace strata::proxy
