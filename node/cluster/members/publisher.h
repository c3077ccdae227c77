#pragma once

#include <atomic>
#include <deque>
#include <functional>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"

namespace strata::node {

// Publishes this member's name and client URLs through the log, and holds back
// writes and linearizable reads until then. So a script that waits for a new
// member to respond finds it in the member list, as with etcd. A new voter also
// holds them until it has its vote: the script may stop another member next.
//
// Nothing is held if the list is already right, as after most restarts, or once
// the publication is refused: the cause may be an alarm or a full disk, which
// it takes requests to repair. Any thread, unless a method says otherwise.
class Publisher {
 public:
  using Request = std::function<void(const Status&)>;

  // Both outlive this object.
  Publisher(MemberContext* member, Consensus* consensus)
      : member_(member), consensus_(consensus) {}

  // Call once, before any request, unless this is the only member.
  void HoldRequests();
  // Proposes until the list is right. Bound to the member's loop.
  void Publish();

  bool holding() const { return holding_.load(std::memory_order_acquire); }
  // Calls `request` once: with OK when it may proceed, or with TimedOut or
  // TooManyRequests. On the member's loop, or before it returns.
  void Await(Request request);
  // Lets all requests proceed, in order. Bound to the member's loop.
  void Release();

 private:
  struct Held {
    Request request;
    Time deadline = {};
  };

  bool IsPublished() const;
  bool AwaitsVote() const;
  void Propose();
  void ExpireRequests();

  MemberContext* const member_;
  Consensus* const consensus_;
  Time next_proposal_ = {};  // bound to the member's loop

  Mutex mutex_;
  std::atomic<bool> holding_ = false;  // cleared under mutex_
  std::deque<Held> held_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
