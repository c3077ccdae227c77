#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/member_context.h"
#include "node/leader_questions.h"
#include "node/replication/replicator.h"
#include "node/state/lessor.h"

namespace strata::node {

// Serves the lease requests that bypass the log. Only the leader knows how much
// time a lease has left, so other members forward them to it, unless the
// replicator has a LeaseKeeper. Node's methods of the same names say what each
// does. Any thread.
class LeaseRequests {
 public:
  // All outlive this object.
  LeaseRequests(MemberContext* member, Consensus* consensus, Lessor* lessor,
                const engine::Store* store)
      : member_(member),
        consensus_(consensus),
        lessor_(lessor),
        store_(store),
        questions_(member, consensus) {}

  void RenewLease(LeaseId id, std::function<void(StatusOr<int64_t>)> reply);
  StatusOr<Duration> LeaseTimeLeft(LeaseId id) const;
  void DescribeLease(LeaseId id, bool with_keys,
                     std::function<void(StatusOr<LeaseDescription>)> reply);
  std::vector<LeaseId> Leases() const;

 private:
  using RenewReply = LeaderQuestions::Reply<int64_t>;
  using DescribeReply = LeaderQuestions::Reply<LeaseDescription>;

  LeaseKeeper* keeper() const { return member_->log.load()->lease_keeper(); }
  void RenewAsLeader(LeaseId id, RenewReply reply);
  void DescribeAsLeader(LeaseId id, bool with_keys, const DescribeReply& reply);

  MemberContext* const member_;
  Consensus* const consensus_;
  Lessor* const lessor_;
  const engine::Store* const store_;
  LeaderQuestions questions_;
};

}  // namespace strata::node
