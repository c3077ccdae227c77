#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/status.h"
#include "base/types.h"
#include "node/proto/raft_internal.pb.h"
#include "raft/types.h"

namespace strata::node {

// The interface through which the parts of a member use its replicator.
// Tests use node/testing/fake_member.h.
class Consensus {
 public:
  using Request = std::shared_ptr<etcdserverpb::InternalRaftRequest>;

  virtual ~Consensus() = default;

  // --- any thread ---

  // Whether the leader can change. Otherwise this member always leads, and has
  // no MemberContext::EstablishedTerm.
  virtual bool elects_leader() const = 0;
  // The leader as far as it is known here; 0: there is none.
  virtual MemberId leader() const = 0;
  // Proposes a request that no client has made. With a term in `required_term`
  // this member logs the request as the leader of that term, or refuses it;
  // with 0 any leader may log it. `done` is called as for Node::Propose.
  virtual void ProposeOwn(const Request& request, Term required_term,
                          std::function<void(Status)> done) = 0;
  // Proposes a membership change and sets its id. `done` is called on the loop
  // when the change is applied, or with the error that prevented it.
  virtual void ProposeChange(raft::ConfChange change,
                             std::function<void(const Status&)> done) = 0;
  // As Node::ReadIndex.
  virtual void ReadIndex(std::function<void(const Status&)> done) = 0;
  // Hands the leadership over to `to`.
  virtual void HandOverTo(MemberId to,
                          std::function<void(const Status&)> done) = 0;

  // --- bound to the member's loop ---

  // How much of the log `member` is known to have. Nothing if this member does
  // not lead or does not know `member`.
  virtual std::optional<LogIndex> MatchOf(MemberId member) const = 0;
  // The last entry of the log.
  virtual LogIndex last_index() const = 0;
  // The term of an entry; nothing if the log does not have the entry any more.
  virtual std::optional<Term> TermAt(LogIndex index) const = 0;
};

}  // namespace strata::node
