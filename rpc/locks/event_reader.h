#pragma once

#include <functional>
#include <memory>

#include "base/loop.h"
#include "engine/watch/watch_hub.h"
#include "node/node.h"

namespace strata::rpc {

// One watcher, read on a loop: for services that wait for keys to change.
// Bound to the loop.
class EventReader {
 public:
  // `event` is null if the watcher was cancelled by a compaction, or because
  // the node has lost its replication log.
  using Read =
      std::function<void(const engine::WatchEvent* event, Revision revision)>;

  EventReader(const node::Node* node, engine::WatchHub* hub, Loop* loop);
  ~EventReader();
  EventReader(const EventReader&) = delete;
  EventReader& operator=(const EventReader&) = delete;

  // Calls `read` on the loop for each event, until Stop (which `read` may call)
  // or until the watcher is cancelled. Stops any previous watcher.
  void Start(const WatchRequest& request, Read read);
  void Stop();

 private:
  struct Session;

  const node::Node* const node_;
  engine::WatchHub* const hub_;
  Loop* const loop_;
  std::shared_ptr<Session> session_;
};

}  // namespace strata::rpc
