#pragma once

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "library/embedded/node_db.h"
#include "raft/shell/transport.h"
#include "strata/member.h"

namespace strata::server {

// The calls of strata::Member on one node. Thread-safe.
class ClusterDb final : public embed::NodeDb {
 public:
  // `transport` is null without peers. `previous` is the last revision of the
  // node that this one replaces, or 0.
  ClusterDb(DbOptions options, const Deps& deps,
            const raft::Transport* transport, Revision previous)
      : NodeDb(std::move(options)),
        id_(deps.node->member_id()),
        transport_(transport),
        previous_(previous) {
    Attach(deps);
  }

  // Detaches from the node, which is not stopped. Call once.
  Status Close() override;

  // Returns `previous` until the node has its copy of the data.
  Revision revision() const override;

  MemberId id() const { return id_; }
  Leadership leadership() const;

  // OK if the member has published `client_urls`, is not waiting for its vote,
  // and catches up within `timeout`.
  Status CheckReady(const std::vector<std::string>& client_urls,
                    Duration timeout) const;

  StatusOr<std::vector<ClusterMember>> Members() const;
  StatusOr<MemberId> AddMember(const std::string& peer_url, bool is_learner);
  Status PromoteLearner(MemberId id);
  Status RemoveMember(MemberId id);
  Status MoveLeader(MemberId to);
  Status UpdateMember(MemberId id, const std::string& peer_url);

  // Says what to do if the cluster does not know this member at `peer_url`;
  // otherwise empty.
  std::string DescribeMove(const std::string& peer_url) const;

  // If the store has never had another member, checks that `peers` lists none.
  // If it has none now, makes `peer_url` its own, replacing the placeholder
  // that Db::Open stores.
  Status AdoptSingleNode(const std::string& peer_url, size_t peers);

  // Clears this member's NOSPACE alarm if it is below its quota again.
  void ClearOutdatedAlarm();

 private:
  // These two REQUIRE a Call.
  Status CheckLocalCopy() const override;
  Status NoLeaderError() const;

  // Catches up, so that the node knows the current members, and then waits for
  // the reply to `start`.
  template <typename Result, typename Start>
  Result ChangeMembers(const Start& start);

  const MemberId id_;
  const raft::Transport* const transport_;  // used only inside a Call
  const Revision previous_;
  mutable std::atomic<bool> has_copy_ = false;  // never reset
};

}  // namespace strata::server
