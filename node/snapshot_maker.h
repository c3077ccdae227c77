#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"
#include "raft/message.h"
#include "raft/shell/transport.h"

namespace strata::node {

// Creates snapshots for members that are far behind: etcd's snapshot message,
// and the database at the same entry. Bound to the member's loop.
class SnapshotMaker {
 public:
  // All outlive this object.
  SnapshotMaker(MemberContext* member, Consensus* consensus,
                engine::Store* store)
      : member_(member), consensus_(consensus), store_(store) {}

  // raft::Machine::MakeSnapshot. Sends the backend's content after a flush,
  // so it includes all entries that are applied now.
  // REQUIRES: the tables are repaired (AppliedPosition).
  void Make(raft::Message message,
            std::function<void(StatusOr<raft::OutgoingSnapshot>)> done);

 private:
  StatusOr<raft::OutgoingSnapshot> Complete(
      raft::Message message, std::shared_ptr<const engine::StoreImage> image);

  MemberContext* const member_;
  Consensus* const consensus_;
  engine::Store* const store_;
};

}  // namespace strata::node
