#pragma once

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/cluster/members/member_context.h"
#include "node/directory/data_dir.h"
#include "node/directory/snapshotter.h"
#include "node/state/applier.h"
#include "raft/types.h"

namespace strata::node {

// Tracks the last applied log entry, repairs the database's tables to match it,
// and notifies the snapshotter. Bound to the member's loop, or to the thread
// that opens the member.
class AppliedPosition {
 public:
  // Both outlive this object.
  AppliedPosition(MemberContext* member, engine::Store* store)
      : member_(member), store_(store) {}

  // From now on `snapshotter` is notified of applied entries.
  void SetSnapshotter(Snapshotter* snapshotter) { snapshotter_ = snapshotter; }

  // The entry has been applied. After the last one of a batch the next two
  // methods are called.
  void Advance(LogIndex index, Term term) {
    index_ = index;
    term_ = term;
  }
  // Repairs the tables if that is not done yet; stops the member if it fails.
  void MendTablesOrFail() {
    if (!tables_mended_) MendNowOrFail();
  }
  void NotifySnapshotter() {
    if (snapshotter_ != nullptr) snapshotter_->Applied(index_, term_);
  }

  // For the start of a single member: applies all entries in `dir`, which are
  // committed, through `applier`. Entries that the store already has change
  // only the membership, as in ReplayMembers.
  Status Replay(const DataDir& dir, Applier* applier);
  Status ReplayEntry(const raft::Entry& entry, Applier* applier);
  // Starts MemberContext::history. Call before any entry is replayed.
  Status LoadHistory(const DataDir& dir);
  // For the start of a member that uses raft, which delivers committed entries
  // later: applies the entries up to `last`, which the store already has, to
  // the membership only. The log is the only source of the membership.
  Status ReplayMembers(const DataDir& dir, LogIndex last);
  // Call when a snapshot has replaced the whole state.
  Status Replace(const raft::SnapshotMetadata& snapshot);
  // Makes the tables match the membership in the log
  // (node/directory/repair_tables.h). Does nothing until index() has caught
  // up with the store: before that, the tables may reflect a later entry.
  Status RepairMembersTable();

  LogIndex index() const { return index_; }
  Term term() const { return term_; }
  bool tables_mended() const { return tables_mended_; }
  // The last applied entry, and raft's configuration at that entry.
  raft::SnapshotMetadata Metadata() const {
    return {.conf_state = member_->cluster.conf_state(),
            .index = index_,
            .term = term_};
  }

 private:
  void MendNowOrFail();

  MemberContext* const member_;
  engine::Store* const store_;
  Snapshotter* snapshotter_ = nullptr;
  LogIndex index_;
  Term term_;
  bool tables_mended_ = false;
};

}  // namespace strata::node
