#include "raft/shell/leader_snapshots.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/bytes.h"

namespace strata::raft {

void LeaderSnapshots::Send(Message message) {
  const MemberId to = message.to;
  const Term term = message.term;
  offers_.Begun(to);
  machine_->MakeSnapshot(std::move(message),
                         [this, to, term](StatusOr<OutgoingSnapshot> snapshot) {
                           Hand(to, term, std::move(snapshot));
                         });
}

void LeaderSnapshots::Postpone(MemberId to) {
  holds_.Failed(to);
  offers_.Failed(to, world_.loop->Now());
}

// Returns the function for OutgoingSnapshot::due: the fraction of the snapshot
// that should have been sent by now, judged by how far the log has grown.
//
// The entries that follow a snapshot should fit in max_log_bytes_. Half of them
// may arrive during the transfer, and the rest while the member installs the
// snapshot. A large snapshot would then always be overdue, so its entries may
// spill to the disk (LogSpill), and grow to a quarter of the database's size.
// If the member's previous snapshot still arrived too late, all of this one is
// due immediately.
std::function<double()> LeaderSnapshots::Due(MemberId to,
                                             uint64_t database_bytes) const {
  if (holds_.WasSent(to)) return [] { return 1.0; };
  uint64_t log_bytes = max_log_bytes_ / 2;
  if (database_bytes / 4 > log_bytes && !spill_directory_.empty()) {
    const StatusOr<uint64_t> free = world_.env->FreeBytes(spill_directory_);
    const uint64_t half_of_spill = free.ok() ? *free / 8 : 0;
    log_bytes = std::clamp(half_of_spill, log_bytes, database_bytes / 4);
  }
  return [logged = logged_bytes_, before = logged_bytes_->load(),
          room = static_cast<double>(log_bytes)] {
    return static_cast<double>(logged->load() - before) / room;
  };
}

// Passes a finished snapshot to the transport. Making one takes long, so it is
// dropped if this member no longer leads in the `term` in which it was begun.
void LeaderSnapshots::Hand(MemberId to, Term term,
                           StatusOr<OutgoingSnapshot> snapshot) {
  if (stopped_ || !LeadsIn(term)) return;
  if (!snapshot.ok()) {
    world_.logger->Warn("failed to create a snapshot to send",
                        {{"error", snapshot.status()}});
    return Postpone(to);
  }
  const LogIndex index = snapshot->message.snapshot->metadata.index;
  snapshot->due = Due(to, snapshot->database_bytes);
  holds_.Sending(to, index, snapshot->database_bytes);
  snapshot->done = [this, to, term](bool ok) {
    inbox_->Run([this, to, term, ok] { Sent(to, term, ok); });
  };
  world_.logger->Info("sending database snapshot",
                      {{"remote-peer-id", HexId(to.value())},
                       {"snapshot-index", index.value()}});
  world_.transport->SendSnapshot(std::move(*snapshot));
}

void LeaderSnapshots::Sent(MemberId to, Term term, bool ok) {
  if (!LeadsIn(term)) return;
  if (!ok) return Postpone(to);
  world_.logger->Info("sent database snapshot",
                      {{"remote-peer-id", HexId(to.value())}});
  holds_.Sent(to, world_.loop->Now());
  offers_.Forget([to](MemberId member) { return member == to; });
  raft_->ReportSnapshot(to, true);
}

void LeaderSnapshots::ReportFailures() {
  if (offers_.empty() || !raft_->is_leader()) return;
  const Leader& leader = std::get<Leader>(raft_->role());
  offers_.Forget([&leader](MemberId member) {
    const Peer* const peer = leader.Find(member);
    return peer == nullptr ||
           peer->progress.state() == ProgressState::kReplicate;
  });
  for (const MemberId member : offers_.TakeDue(world_.loop->Now())) {
    raft_->ReportSnapshot(member, false);
  }
}

void LeaderSnapshots::FollowProgress(LogIndex needed) {
  if (holds_.empty() || !raft_->is_leader()) return;
  for (const Peer& peer : std::get<Leader>(raft_->role()).peers) {
    holds_.Matched(peer.id, peer.progress.match(), needed, world_.loop->Now());
  }
}

LogIndex LeaderSnapshots::LimitRelease(LogIndex wanted) {
  if (holds_.empty()) return wanted;
  return holds_.Limit(wanted, world_.loop->Now());
}

void LeaderSnapshots::Clear() {
  offers_.Clear();
  holds_.Clear();
}

}  // namespace strata::raft
