#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/proxy/watch/group.h"
#include "extras/proxy/watch/watcher.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/watches.h"

namespace strata::proxy {

// The dependencies and counters that all watch streams share.
struct WatchDeps {
  client::Channel* channel = nullptr;
  Logger* logger = Logger::Null();
  uint64_t kept_bytes = 0;         // of all groups
  uint64_t shared_events = 0;      // deliveries beyond an event's first
  int64_t shared_watchers = 0;     // client watchers minus upstream ones
  uint64_t max_message_bytes = 0;  // the size of a fragment
};

// The watches of one user at the cluster: one for each range, shared by the
// clients that are at the same point of its history. They resume at another
// member without the clients noticing. Bound to the channel's thread.
class Upstream {
 public:
  explicit Upstream(WatchDeps* deps);
  ~Upstream();  // REQUIRES: no watcher has joined

  // A token of this user that a member has just accepted. Call it before Join.
  void SetFreshToken(const std::string& token) { watches_.SetToken(token); }

  // Subscribes the watcher from watcher->next on. Its owner gets the results.
  void Join(Watcher* watcher);
  void Leave(Watcher* watcher);
  // Call when the watcher's group has ended, or has evicted its next batch.
  void JoinAgain(Watcher* watcher);

  void RequestProgress(WatcherOwner* owner);
  // Cancels the owner's progress request.
  void Forget(WatcherOwner* owner);

 private:
  Group* FindGroup(const Watcher& watcher) const;
  Group* NewGroup(const Watcher& watcher);
  void RemoveGroup(Group* group);
  // Closes the group to new watchers.
  void Unlist(Group* group);
  std::set<WatcherOwner*> Owners() const;

  void OnUpdate(Group* group, const client::WatchUpdate& update);
  void OnCreated(Group* group, int64_t revision);
  void OnRefused(Group* group, etcdserverpb::WatchResponse response);
  void OnTold(Group* group, etcdserverpb::WatchResponse response);
  void OnInterrupted(Group* group, const Status& why);
  // Ends the streams of the group's clients, which then reconnect and resume.
  void GiveUp(Group* group, const Status& why);
  // Ends the group's watch; its watchers are to join other groups.
  void Dissolve(Group* group);

  // Merges the groups of a range that have reached the same revision.
  void Gather(const Group& group);

  WatchDeps* const deps_;
  client::Watches watches_;
  // By the ID of their watch.
  std::map<client::Watches::Id, std::unique_ptr<Group>> groups_;
  std::map<WatchedRange, std::vector<Group*>> ranges_;  // open groups only
  std::set<WatcherOwner*> await_progress_;
  Time asked_for_progress_ = Time::min();
  Loop::TimerId patience_ = 0;  // runs while there is no upstream stream
};

}  // namespace strata::proxy
