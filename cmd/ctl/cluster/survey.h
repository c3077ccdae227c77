#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/json/writer.h"
#include "cmd/ctl/cluster/member_names.h"
#include "cmd/ctl/command.h"

// Finds out which members a cluster can rely on, before one is stopped or
// removed. Uses only etcd's API.
namespace strata::ctl {

struct MemberHealth {
  etcdserverpb::Member member = {};
  // Where it served a linearizable read, which shows that it reaches a leader
  // and has applied all that was committed. Empty if it did not.
  std::string endpoint = {};
  std::string problem = {};  // empty: it is healthy
  bool avoids_leadership = false;

  uint64_t id() const { return member.id(); }
  bool is_healthy_voter() const {
    return problem.empty() && !member.islearner();
  }
};

// The cluster at one moment.
struct Survey {
  using Ids = std::set<uint64_t>;

  std::vector<MemberHealth> members = {};  // sorted by name
  // 0 if no member served a linearizable read; `members` may then be stale.
  uint64_t leader = 0;

  Members List() const;
  const MemberHealth* Find(uint64_t id) const;  // null if it is not a member
  size_t CountVoters(const Ids& except = {}) const;
  size_t CountHealthyVoters(const Ids& except) const;
  // The healthy voter that is best suited to lead, or null.
  const MemberHealth* Successor(const Ids& except) const;
  // "; b: its problem; c: its problem"
  std::string Problems(const Ids& except) const;
};

inline size_t QuorumOf(size_t voters) { return voters / 2 + 1; }

// Queries all members concurrently, at their client URLs and at the client's
// endpoints. A member has 2 s to respond, or --command-timeout if that is set.
StatusOr<Survey> TakeSurvey(Context& context);

// Transfers leadership to `to`, and waits until it leads.
// REQUIRES: the survey's leader is one of its members.
Status TransferLeadership(Context& context, const Survey& survey,
                          const MemberHealth& to);

// Whether the output format is JSON; an error unless it is that or text.
StatusOr<bool> WantsJson(const Context& context);
// Adds "id", in hexadecimal, and "name" to the current object.
void AddMemberFields(const etcdserverpb::Member& member, JsonWriter* json);

}  // namespace strata::ctl
