#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/raft.h"

// Log replication (paper 5.3), with the flow control of progress.h. Appends are
// built when an output is taken, so that all proposals since the previous
// output form one batch (thesis 10.2.2).
namespace strata::raft {

// Sends each follower as many bytes as were proposed since the last output,
// plus catch_up_bytes if it lags. So it gains on the leader, and each output is
// quick to build. Returns whether more could be sent.
bool Raft::SendAppends() {
  const uint64_t proposed = std::exchange(leading()->proposed_bytes, 0);
  bool more = false;
  for (Peer& peer : leading()->peers) {
    const Progress& progress = peer.progress;
    uint64_t sent = 0;
    while (!progress.Paused() &&
           (progress.must_send || progress.next() <= log_.last_index() ||
            progress.sent_commit < log_.committed())) {
      if (sent > proposed) {
        more = true;
        break;
      }
      const uint64_t max_bytes = std::min(
          options_.max_append_bytes, proposed - sent + options_.catch_up_bytes);
      if (!SendAppend(&peer, max_bytes, &sent)) break;
    }
  }
  return more;
}

// Adds the bytes of its entries to *sent. False if nothing could be sent.
bool Raft::SendAppend(Peer* peer, uint64_t max_bytes, uint64_t* sent) {
  Progress& progress = peer->progress;
  const LogIndex before = progress.next() - 1;
  const std::optional<Term> term = log_.TermAt(before);
  if (!term.has_value()) return SendSnapshot(peer);
  Message append{.type = MessageType::kAppend,
                 .to = peer->id,
                 .log_term = *term,
                 .index = before,
                 .commit = log_.committed()};
  const Status read = log_.Read(progress.next(), log_.last_index() + 1,
                                max_bytes, &append.entries);
  if (read.code() == Code::kOutOfRange) return SendSnapshot(peer);
  if (!read.ok()) return false;
  uint64_t bytes = 0;
  for (const Entry& entry : append.entries) bytes += EntryBytes(entry);
  *sent += bytes;
  progress.sent_commit = log_.committed();
  progress.Sent(before + append.entries.size(), bytes, !append.entries.empty());
  Send(std::move(append));
  return true;
}

// Skips an inactive follower, because a pending snapshot suspends probing.
bool Raft::SendSnapshot(Peer* peer) {
  if (!peer->progress.recent_active) return false;
  SnapshotMetadata newest = storage_->NewestSnapshot();
  if (newest.index == LogIndex()) return false;
  peer->progress.BecomeSnapshot(newest.index);
  Send({.type = MessageType::kSnapshot,
        .to = peer->id,
        .snapshot = Snapshot{.metadata = std::move(newest)}});
  return true;
}

void Raft::HandleAppendResponse(const Message& message) {
  Leader* self = leading();
  if (self == nullptr) return;
  Peer* peer = self->Find(message.from);
  if (peer == nullptr) return;
  peer->progress.recent_active = true;
  if (message.reject) {
    HandleRefused(peer, message);
  } else if (message.index <= log_.last_index()) {
    HandleAccepted(peer, message.index);
  }
}

// log_term is the term of the follower's entry at the hint; etcd 3.4 sends 0.
// Local entries with a higher term cannot match.
void Raft::HandleRefused(Peer* peer, const Message& message) {
  LogIndex hint = message.reject_hint;
  if (message.log_term > Term()) {
    hint = log_.GreatestAtMost(hint, message.log_term);
  }
  peer->progress.Rejected(message.index, hint);
}

void Raft::HandleAccepted(Peer* peer, LogIndex index) {
  Progress& progress = peer->progress;
  const bool news = progress.Accepted(index);
  const bool probed =
      progress.state() == ProgressState::kProbe && index == progress.match();
  const bool restored = progress.state() == ProgressState::kSnapshot && news &&
                        index >= progress.pending_snapshot();
  if (probed || restored) progress.BecomeReplicate();
  if (!news) return;
  MaybeCommit();
  FinishTransfer(peer);
}

void Raft::ReportUnreachable(MemberId member) {
  Leader* self = leading();
  Peer* peer = self == nullptr ? nullptr : self->Find(member);
  if (peer != nullptr && peer->progress.state() == ProgressState::kReplicate) {
    peer->progress.BecomeProbe();
  }
}

void Raft::ReportSnapshot(MemberId member, bool ok) {
  Leader* self = leading();
  Peer* peer = self == nullptr ? nullptr : self->Find(member);
  if (peer == nullptr || peer->progress.state() != ProgressState::kSnapshot) {
    return;
  }
  peer->progress.SnapshotReported(ok);
}

}  // namespace strata::raft
