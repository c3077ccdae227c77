#pragma once

#include <atomic>
#include <functional>

#include "base/status.h"
#include "node/auth/auth.h"
#include "node/clock_poller.h"
#include "node/cluster/members/feature_support.h"
#include "node/cluster/members/member_context.h"
#include "node/expirer.h"
#include "node/proposals.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// A member's part in puts with a TTL: connects its Expirer to its proposals,
// and decides when a client's write may be proposed. Thread-safe.
class Expiry {
 public:
  // All outlive this object.
  Expiry(MemberContext* member, engine::Store* store, Proposals* proposals,
         const Auth* auth);

  // Call once the replicator has started.
  void Start();
  // The store has all that the log had at the start.
  void SetReplayed() { replayed_ = true; }
  // Call before the replicator stops. Not on the loop.
  void Stop();

  Expirer* expirer() { return &expirer_; }
  ClockPoller* clocks() { return &clocks_; }
  const ClockPoller* clocks() const { return &clocks_; }

  // Whether `request` must go through Admit.
  bool Concerns(const etcdserverpb::InternalRaftRequest& request) const;
  // Refuses a TTL that a member would drop, and waits for the expiry of the
  // keys of `request`. Changes its header, and borrows it until `done`.
  void Admit(etcdserverpb::InternalRaftRequest* request, Expirer::Done done);

 private:
  Expirer::Role role() const;
  Status NotApplied(const Status& error) const;
  bool MayLackOverdueKeys() const;
  void AdmitCaughtUp(etcdserverpb::InternalRaftRequest* request,
                     Expirer::Done done);
  void Propose(const Expirer::Request& request,
               std::function<void(StatusOr<bool>)> done);

  MemberContext* const member_;
  const engine::Store* const store_;
  Proposals* const proposals_;
  const Auth* const auth_;
  const bool had_deadlines_;  // in the database, before any entry was applied
  // The log that the member was started with has been applied.
  mutable std::atomic<bool> replayed_ = false;
  // The store has every entry that was committed before this.
  std::atomic<Time> caught_up_to_ = Time::min();
  FeatureSupport support_;
  ClockPoller clocks_{member_, proposals_};
  Expirer expirer_;
};

}  // namespace strata::node
