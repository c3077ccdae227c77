#ifndef STRATA_SERVER_NODE_SNAPSHOT_MAKER_H_
#define STRATA_SERVER_NODE_SNAPSHOT_MAKER_H_

#include <functional>
#include <memory>

#include "base/status.h"
#include "engine/store/store.h"
#include "raft/message.h"
#include "server/members/consensus.h"
#include "server/members/member_context.h"
#include "server/replication/transport.h"

namespace strata::server {

// Makes the snapshots that a member which is far behind gets from this one:
// etcd's snapshot message, and the database of the same entry. Bound to the
// member's loop.
class SnapshotMaker {
 public:
  // All outlive this object.
  SnapshotMaker(MemberContext* member, Consensus* consensus,
                engine::Store* store)
      : member_(member), consensus_(consensus), store_(store) {}

  // ReplicatedMachine::MakeSnapshot. What is sent is what the backend has after
  // a flush, so it has at least the entries that are applied now.
  // REQUIRES: the tables are mended (AppliedPosition).
  void Make(raft::Message message,
            std::function<void(StatusOr<OutgoingSnapshot>)> done);

 private:
  StatusOr<OutgoingSnapshot> Complete(
      raft::Message message, std::shared_ptr<const engine::StoreImage> image);

  MemberContext* const member_;
  Consensus* const consensus_;
  engine::Store* const store_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_NODE_SNAPSHOT_MAKER_H_
