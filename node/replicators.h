#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/auth/auth.h"
#include "node/cluster/members/cluster_version.h"
#include "node/cluster/members/feature_support.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/peers.h"
#include "node/cluster/members/publisher.h"
#include "node/directory/data_dir.h"
#include "node/member_machine.h"
#include "node/proposals.h"
#include "node/state/lessor.h"
#include "node/workers.h"
#include "wal/wal.h"

namespace strata::raft {
struct ReplicaOptions;  // raft/shell/replica_options.h
}

namespace strata::node {

class LocalReplicator;    // node/replication/local_replicator.h
class RaftReplicator;     // node/replication/raft_replicator.h
class SharedReplicator;   // node/replication/shared/shared_replicator.h
class StandbyReplicator;  // node/replication/standby/

// Chooses, builds, starts and stops the replicator, with the parts that it
// needs. No other file of the node knows which one runs. A single member uses
// its local log, and switches to raft when another member is to be added.
// With NodeDeps::replication, a plug-in orders the entries instead, and with
// NodeDeps::source another cluster has done so.
//
// Before this object is destroyed, it must be stopped or its loops must have
// ended. It is destroyed before the parts that the replicators call.
class Replicators {
 public:
  // All outlive this object.
  struct Parts {
    engine::Store* store = nullptr;
    Auth* auth = nullptr;
    MemberMachine* machine = nullptr;
    Proposals* proposals = nullptr;
    Publisher* publisher = nullptr;
    Lessor* lessor = nullptr;
    ClusterVersion* version = nullptr;
    Peers* peers = nullptr;
    Workers* workers = nullptr;
    FeatureSupport* history_support = nullptr;
  };

  // Opens the directory as the replicator needs it. `flush_standalone` opens
  // and stops the member without a plug-in.
  static StatusOr<DataDir> OpenDir(
      const NodeOptions& options, const NodeDeps& world,
      const std::function<Status()>& flush_standalone);

  Replicators(MemberContext* member, const Parts& parts);
  ~Replicators();

  // Takes the log of `dir`. Call once, before anything is proposed.
  Status Start(DataDir* dir);
  // The last step of opening; after an error the member must be stopped.
  // Blocks; not on the loop.
  // Returns true if it has applied all of a plug-in's log.
  StatusOr<bool> AwaitStart();

  // Calls `done` when members can be added: immediately if this member uses
  // raft, otherwise on the loop after it has switched to raft. Any thread.
  void Grow(std::function<void(const Status&)> done);

  // As in Node.
  bool TakesLoads() const;
  std::optional<StatusOr<Revision>> Load(
      const engine::SortedPuts& puts, std::string_view by,
      const std::function<void(const std::function<void()>&)>& on_loop);

  // Stops the replicator. A leader first transfers its leadership, so that the
  // others need not wait for an election timeout. Blocks; not on the loop.
  void Stop();
  // Lets Checkpoint remove a large last segment of the log. REQUIRES: this
  // object and the workers are stopped, and the store is not closed yet.
  void PrepareCheckpoint();
  // NodeOptions::checkpoint_on_stop. REQUIRES: this object and the workers are
  // stopped, and the store is closed.
  void Checkpoint();
  // Syncs a log that has deferred its syncs. REQUIRES: as for Checkpoint, which
  // comes first, because it leaves less to sync.
  Status SyncLastWrites();

 private:
  bool HasPrivateLog() const;
  void AllowBursts(LogIndex opened);
  bool MayDeferOpening(const DataDir& dir) const;
  Status StartAlone(DataDir* dir);
  Status StartMember(DataDir* dir);
  Status StartShared(DataDir* dir);
  Status StartStandby(const DataDir& dir);
  void MakeRaft(raft::ReplicaOptions options, std::unique_ptr<Wal> wal);
  void HashLogins(bool on) const;
  void HashLoginsWithoutEtcd();  // on the loop
  void Use(Replicator* replicator);
  Status GrowNow();  // on the loop
  void HandOver();

  MemberContext* const member_;
  const Parts parts_;

  bool growth_refused_ = false;  // bound to the member's loop
  Wal* wal_ = nullptr;           // the log that local_ began with
  bool checkpoint_prepared_ = false;
  bool checkpoint_overdue_ = false;  // the open had to read a long log
  // After a switch to raft both are set, and local_ forwards to raft_.
  std::unique_ptr<LocalReplicator> local_;
  std::unique_ptr<RaftReplicator> raft_;
  std::unique_ptr<File> shared_lock_;
  std::unique_ptr<SharedReplicator> shared_;
  std::unique_ptr<StandbyReplicator> standby_;
};

}  // namespace strata::node
