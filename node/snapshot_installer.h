#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "engine/watch/watch_hub.h"
#include "node/applied_position.h"
#include "node/auth/auth_store.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/peers.h"
#include "node/replaceable_store.h"
#include "node/state/alarms.h"
#include "node/state/compaction_waiters.h"
#include "raft/types.h"

namespace strata::node {

class Tenants;  // node/limits/tenants/tenants.h

// Replaces this member's whole state with a snapshot from another member. Bound
// to the member's loop.
//
// The old content stays readable while the new one is opened on the flusher,
// which is slow for a large one. After a crash at any point the log records the
// snapshot, and the next open finds its database under either the incoming name
// or the regular one.
class SnapshotInstaller {
 public:
  // The state that a snapshot replaces; all of it outlives the installer.
  struct State {
    ReplaceableStore* store = nullptr;
    Alarms* alarms = nullptr;
    AuthStore* auth = nullptr;
    CompactionWaiters* compactions = nullptr;
    engine::WatchHub* watch_hub = nullptr;
    Peers* peers = nullptr;
    AppliedPosition* applied = nullptr;
    Tenants* tenants = nullptr;
  };

  SnapshotInstaller(MemberContext* member, const State& state)
      : member_(member), state_(state) {}

  // raft::Machine::InstallSnapshot.
  void Install(const raft::Snapshot& snapshot,
               std::function<void(const Status&)> done);

 private:
  // On the flusher. Fills in the snapshot's data if that is missing.
  StatusOr<std::unique_ptr<engine::Store>> Open(raft::Snapshot* snapshot);
  Status Adopt(std::unique_ptr<engine::Store> store,
               const raft::Snapshot& snapshot);

  MemberContext* const member_;
  const State state_;
};

}  // namespace strata::node
