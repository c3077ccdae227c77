#pragma once

#include <functional>

#include "base/loop/combining_loop.h"

namespace strata::rpc {

// The loops of a node. A thread that brings the node work runs them itself, so
// that no other thread has to wake. They outlive every object they are passed
// to. Null: the node runs the work itself.
struct NodeLoops {
  CombiningLoop* node = nullptr;
  // Waits for the disk; null if there is no log loop, or the node's loop does
  // that.
  CombiningLoop* log = nullptr;
  // Feeds watchers; null: they are fed by a thread of their own.
  CombiningLoop* feeder = nullptr;

  // Calls `start`, then runs what the node has to do after it.
  void RunNode(const std::function<void()>& start) const {
    node == nullptr ? start() : void(node->RunAfter(start));
  }
  // Like RunNode, then runs the node's work for the log and whatever follows
  // from it: one thread does everything from socket to socket.
  void RunNodeAndLog(const std::function<void()>& start) const {
    if (log == nullptr) return RunNode(start);
    log->RunAfter([&] { RunNode(start); });
  }
  // Like RunNodeAndLog, for a thread that none of these loops ever waits for.
  // The thread may wait for them, and so for the disk. Calls `applied` after
  // the node's part, and feeds the watchers.
  void RunInline(const std::function<void()>& start,
                 const std::function<void()>& applied) const {
    const auto run_node = [&] {
      node == nullptr ? start() : void(node->TakeOverAfter(start));
      applied();
    };
    const auto feed = [&] {
      feeder == nullptr ? run_node() : void(feeder->RunOwnAfter(run_node));
    };
    log == nullptr ? feed() : void(log->TakeOverAfter(feed));
  }
};

}  // namespace strata::rpc
