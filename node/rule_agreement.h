#pragma once

#include <map>
#include <optional>

#include "base/logger.h"
#include "engine/history/policy.h"
#include "node/cluster/members/releases.h"

namespace strata::node {

// Finds a member that has missed a change of rules or a purge, because it ran
// etcd or a Strata before 1.2. Each member that has had a rule or a purge polls
// the others' digests, so the stale one may even lead.
//
// Taking a rule away discards history, so only a majority overrules a member,
// unless that has never had a rule. A member that has seen more changes is not
// overruled: a stale leader's snapshots may have made the majority. Of two
// counts of purges, the higher is right. Used by one thread.
class RuleAgreement {
 public:
  using Digest = engine::keep::Digest;

  RuleAgreement(MemberId self, Logger* logger) : self_(self), logger_(logger) {}

  // Takes one round of responses. Returns Adoption::stale, if this member
  // should propose its rules.
  std::optional<Digest> FindStale(const Digest& own, const Releases& others,
                                  const raft::ConfState& members, Time now);
  // As of the last round.
  bool HasGap(MemberId member) const {
    const auto peer = peers_.find(member);
    return peer != peers_.end() && peer->second.has_gap;
  }

 private:
  const MemberId self_;
  Logger* const logger_;
  std::map<MemberId, Digest> peers_;  // that have sent one
  // Since when any of them differs, and when to act on that next.
  std::optional<Time> since_;
  Time due_ = {};
};

}  // namespace strata::node
