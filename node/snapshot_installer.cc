#include "node/snapshot_installer.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/format.h"
#include "engine/backends/backend_dir.h"
#include "engine/backends/btree_backend.h"
#include "node/directory/data_dir.h"
#include "node/directory/stored_cluster.h"
#include "node/limits/tenants/tenants.h"
#include "node/member_store.h"
#include "raft/shell/incoming_snapshot.h"
#include "snapshot/snap_file.h"

namespace strata::node {
namespace {

// How long the replaced store stays alive for callers that hold only a
// reference into it.
constexpr Duration kOldContentTime = std::chrono::seconds(10);

// etcd 3.8 sends a snapshot without data: the members are only in its database.
// Adds them to `snapshot` and to its file, which etcd up to 3.6 starts from.
Status AddMembers(const MemberContext& member, const engine::Store& store,
                  raft::Snapshot* snapshot) {
  ASSIGN_OR_RETURN(
      const snapshot::Membership membership,
      StoredMembership([&](engine::Table table) { return store.List(table); }));
  const raft::SnapshotMetadata& metadata = snapshot->metadata;
  snapshot->data = snapshot::EncodeV2Store(membership, metadata.index);
  return snapshot::WriteSnapFile(member.world.env,
                                 DataPaths(member.options).snap,
                                 {.index = metadata.index,
                                  .term = metadata.term,
                                  .conf_state = metadata.conf_state,
                                  .data = snapshot->data});
}

}  // namespace

void SnapshotInstaller::Install(const raft::Snapshot& snapshot,
                                std::function<void(const Status&)> done) {
  member_->world.logger->Info("applying snapshot",
                              {{"index", snapshot.metadata.index.value()}});
  state_.store->Abandon();
  member_->world.flusher->Post(
      [this, received = snapshot, done = std::move(done)]() mutable {
        using Opened = StatusOr<std::unique_ptr<engine::Store>>;
        auto opened = std::make_shared<Opened>(Open(&received));
        member_->world.loop->Post([this, received, done, opened] {
          if (!opened->ok()) return done(opened->status());
          done(Adopt(std::move(**opened), received));
        });
      });
}

StatusOr<std::unique_ptr<engine::Store>> SnapshotInstaller::Open(
    raft::Snapshot* snapshot) {
  const LogIndex index = snapshot->metadata.index;
  const NodeDeps& world = member_->world;
  const DataPaths paths(member_->options);
  if (member_->files != nullptr) member_->files->Remove(paths.database);
  RETURN_IF_ERROR(engine::ReplaceBtreeFile(
      world.env, raft::IncomingDatabasePath(paths.snap, index),
      paths.database));
  ASSIGN_OR_RETURN(auto backend, OpenTables(member_->options, world, paths));
  if (member_->files != nullptr) member_->files->Add(paths.database);
  engine::StoreOptions options = MakeStoreOptions(member_);
  // This runs on the flusher, which cannot be its own helper.
  if (options.helper == world.flusher) options.helper = nullptr;
  ASSIGN_OR_RETURN(auto store, engine::Store::Open(std::move(backend), options,
                                                   world.logger));
  if (store->applied() < index) {
    return DataLossError(
        Format("{} came with the snapshot at entry {}, but is at entry {}",
               paths.database, index, store->applied()));
  }
  if (snapshot->data.empty()) {
    RETURN_IF_ERROR(AddMembers(*member_, *store, snapshot));
  }
  return store;
}

Status SnapshotInstaller::Adopt(std::unique_ptr<engine::Store> store,
                                const raft::Snapshot& snapshot) {
  ASSIGN_OR_RETURN(const snapshot::Membership membership,
                   snapshot::DecodeV2Store(snapshot.data));
  member_->cluster.Replace(membership, snapshot.metadata.conf_state);
  state_.peers->Replace(membership);
  // Restore auth first, before the keys that it protects become readable.
  RETURN_IF_ERROR(state_.auth->Restore(*store));
  ReplaceableStore* const current = state_.store;
  current->Replace(std::move(store));
  member_->damage.Clear();
  RETURN_IF_ERROR(state_.alarms->Restore(*current));
  RETURN_IF_ERROR(state_.tenants->Restore());
  RETURN_IF_ERROR(member_->cluster.Restore(*current));
  RETURN_IF_ERROR(state_.applied->Replace(snapshot.metadata));
  state_.compactions->Finished(current->compact_revision());
  state_.watch_hub->Published();
  member_->timers.After(kOldContentTime, [current] { current->DropOld(); });
  member_->world.logger->Info("applied snapshot",
                              {{"index", snapshot.metadata.index.value()},
                               {"revision", current->revision().value()}});
  return Status::Ok();
}

}  // namespace strata::node
