#ifndef STRATA_SERVER_NODE_SNAPSHOT_INSTALLER_H_
#define STRATA_SERVER_NODE_SNAPSHOT_INSTALLER_H_

#include <functional>
#include <memory>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "engine/watch/watch_hub.h"
#include "raft/types.h"
#include "server/auth/auth_store.h"
#include "server/members/member_context.h"
#include "server/members/peers.h"
#include "server/node/applied_position.h"
#include "server/node/replaceable_store.h"
#include "server/state/alarms.h"
#include "server/state/compaction_waiters.h"

namespace strata::server {

// Replaces the whole state of this member by that of a snapshot which another
// member has sent. Bound to the member's loop.
//
// The old content is read while the new one is opened on the flusher, which
// takes long for a large one. After a crash at any point the log knows of the
// snapshot, and the next open finds its database under one of two names: that
// of an incoming database or that of the member's own.
class SnapshotInstaller {
 public:
  // What a snapshot replaces; all outlive the installer.
  struct State {
    ReplaceableStore* store = nullptr;
    Alarms* alarms = nullptr;
    AuthStore* auth = nullptr;
    CompactionWaiters* compactions = nullptr;
    engine::WatchHub* watch_hub = nullptr;
    Peers* peers = nullptr;
    AppliedPosition* applied = nullptr;
  };

  SnapshotInstaller(MemberContext* member, const State& state)
      : member_(member), state_(state) {}

  // ReplicatedMachine::InstallSnapshot.
  void Install(const raft::Snapshot& snapshot,
               std::function<void(const Status&)> done);

 private:
  // On the flusher. Fills in the data of a snapshot that came without.
  StatusOr<std::unique_ptr<engine::Store>> Open(raft::Snapshot* snapshot);
  Status Adopt(std::unique_ptr<engine::Store> store,
               const raft::Snapshot& snapshot);

  MemberContext* const member_;
  const State state_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_NODE_SNAPSHOT_INSTALLER_H_
