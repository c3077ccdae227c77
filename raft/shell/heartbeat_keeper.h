#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/host/thread_clock.h"
#include "base/loop.h"
#include "raft/message.h"
#include "raft/shell/transport.h"

namespace strata::raft {

// Keeps heartbeats flowing while the node's loop applies a slow request.
//
// Raft and the state machine share that loop, which saves each request two
// thread switches. When a tick is overdue because the loop is busy, this class
// sends prepared messages from another thread: a leader's heartbeats, or a
// follower's response for its leader's quorum check. They have no commit index
// and no read context, so they only reset timers, and cannot affect safety.
//
// A thread that uses no CPU time for an election timeout is not slow but stuck,
// perhaps on a dead disk. The messages then cease, so that the cluster fails
// over.
//
// Call it on the node's loop.
class HeartbeatKeeper {
 public:
  struct Options {
    // The loop that sends the messages, which must run no slow work. If it is
    // null, nothing is ever sent.
    Loop* loop = nullptr;
    Transport* transport = nullptr;
    Duration heartbeat_interval = {};
    Duration election_timeout = {};
    std::function<std::optional<Duration>(ThreadClock)> cpu_time =
        ReadThreadClock;
  };

  // Marks the calling thread as busy with requests. May be nested. Takes no
  // lock and makes no system call.
  class Busy {
   public:
    explicit Busy(HeartbeatKeeper* keeper)
        : thread_(&keeper->busy_),
          outer_(thread_->load(std::memory_order_relaxed)) {
      thread_->store(CurrentThreadClock(), std::memory_order_relaxed);
    }
    ~Busy() { thread_->store(outer_, std::memory_order_relaxed); }
    Busy(const Busy&) = delete;
    Busy& operator=(const Busy&) = delete;

   private:
    std::atomic<ThreadClock>* const thread_;
    const ThreadClock outer_;
  };

  // The loop and the transport outlive this object.
  explicit HeartbeatKeeper(Options options);
  ~HeartbeatKeeper();

  // Replaces the messages to send.
  void Prepare(std::vector<Message> messages);
  // Call at every tick. Returns whether messages were sent since the last one.
  bool Tick();

 private:
  class Timer;

  std::atomic<ThreadClock> busy_ = ThreadClock::kNone;
  // The timer is shared with its pending callback, which may outlive this
  // object. It is null if Options::loop is null.
  std::shared_ptr<Timer> timer_;
};

}  // namespace strata::raft
