#include "node/applied_position.h"

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/directory/repair_tables.h"
#include "node/state/command.h"

namespace strata::node {

Status AppliedPosition::LoadHistory(const DataDir& dir) {
  if (!member_->history.enabled()) return Status::Ok();
  Term term = dir.snapshot_term;
  for (const raft::Entry& entry : dir.entries) {
    if (entry.index <= dir.applied) term = entry.term;
  }
  RETURN_IF_ERROR(
      member_->history.Load(store_, {.term = term,
                                     .has_log = dir.last_index != LogIndex(),
                                     .alone = dir.alone}));
  member_->history.Logged(dir.entries);
  return Status::Ok();
}

Status AppliedPosition::ReplayEntry(const raft::Entry& entry,
                                    Applier* applier) {
  member_->history.BeforeApply(entry, store_);
  RETURN_IF_ERROR(applier->Replay(entry));
  member_->history.AfterApply(entry.index, entry.term, *store_);
  return Status::Ok();
}

Status AppliedPosition::Replay(const DataDir& dir, Applier* applier) {
  Cluster& cluster = member_->cluster;
  uint64_t replayed = 0;
  Outline outline;
  cluster.SetStored(dir.stored_conf_state);
  for (const raft::Entry& entry : dir.entries) {
    if (entry.index == dir.applied + 1) cluster.SetStored(std::nullopt);
    if (entry.index > dir.applied) {
      RETURN_IF_ERROR(ReplayEntry(entry, applier));
      ++replayed;
    } else if (!WritesOnlyKeys(entry)) {
      RETURN_IF_ERROR(DecodeOutline(entry, &outline));
      RETURN_IF_ERROR(cluster.Apply(outline.command, /*store=*/nullptr));
    }
  }
  cluster.SetStored(std::nullopt);
  member_->world.logger->Info(
      "replayed the log", {{"entries", replayed},
                           {"raft-snapshot-index", dir.snapshot_index.value()},
                           {"last-index", dir.last_index.value()},
                           {"revision", store_->revision().value()}});
  return Status::Ok();
}

Status AppliedPosition::ReplayMembers(const DataDir& dir, LogIndex last) {
  Cluster& cluster = member_->cluster;
  Advance(dir.snapshot_index, dir.snapshot_term);
  cluster.SetStored(dir.stored_conf_state);
  Outline outline;
  for (const raft::Entry& entry : dir.entries) {
    if (entry.index > last) break;
    RETURN_IF_ERROR(DecodeOutline(entry, &outline));
    RETURN_IF_ERROR(cluster.Apply(outline.command, /*store=*/nullptr));
    Advance(entry.index, entry.term);
  }
  cluster.SetStored(std::nullopt);
  return Status::Ok();
}

Status AppliedPosition::Replace(const raft::SnapshotMetadata& snapshot) {
  Advance(snapshot.index, snapshot.term);
  tables_mended_ = false;
  // A database from etcd may be at a later entry, whose term is not known.
  const bool exact = store_->applied() == snapshot.index;
  RETURN_IF_ERROR(member_->history.Load(
      store_, {.term = exact ? snapshot.term : Term(), .has_log = exact}));
  RETURN_IF_ERROR(RepairMembersTable());
  if (snapshotter_ != nullptr) snapshotter_->Installed(index_);
  return Status::Ok();
}

Status AppliedPosition::RepairMembersTable() {
  // Before the first entry there is no cluster. Any records that the tables
  // have anyway are repaired once that entry is applied.
  if (index_ < store_->applied() || index_ == LogIndex()) return Status::Ok();
  tables_mended_ = true;
  ASSIGN_OR_RETURN(const size_t wrong,
                   RepairTables(member_->cluster.membership(),
                                member_->cluster.conf_state(), store_));
  if (wrong == 0) return Status::Ok();
  store_->EndEntry(index_, term_);
  member_->world.logger->Info("repaired the members table from the log",
                              {{"records", wrong}});
  return Status::Ok();
}

void AppliedPosition::MendNowOrFail() {
  if (const Status mended = RepairMembersTable(); !mended.ok()) {
    member_->Fail(mended);
  }
}

}  // namespace strata::node
