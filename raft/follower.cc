#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "raft/raft.h"

// The follower's rules: AppendEntries (paper 5.3, figure 2), InstallSnapshot
// (paper 7, figure 13) and forwarding (thesis 6.2).
namespace strata::raft {

Status Raft::HearLeader(Message message) {
  if (is_leader()) {
    return InvalidArgumentError(
        Format("raft: {} is also the leader in this term",
               HexId(message.from.value())));
  }
  // A candidate has lost; a follower may have learned its leader.
  if (follower() == nullptr || follower()->leader != message.from) {
    BecomeFollower(term_, message.from);
  }
  election_elapsed_ = 0;
  const LogIndex commit = message.commit;
  if (message.type == MessageType::kAppend) {
    RETURN_IF_ERROR(HandleAppend(std::move(message)));
  } else if (message.type == MessageType::kHeartbeat) {
    RETURN_IF_ERROR(HandleHeartbeat(message));
  } else {
    RETURN_IF_ERROR(HandleSnapshot(std::move(message)));
  }
  if (doubt_) ResolveDoubt(commit);
  return Status::Ok();
}

// A log that reaches the leader's commit index has all committed entries, but
// only if that index is in the leader's term: a new leader's may be too low
// (paper 8). A heartbeat's index is capped, but not below what this member has
// acknowledged.
void Raft::ResolveDoubt(LogIndex leader_commit) {
  doubt_->HearLeader();
  if (log_.Matches(leader_commit, term_)) doubt_.reset();
}

// Every leader has all committed entries (paper 5.4.3), unless a member has
// lost part of its log. If the leader has this entry, it has all earlier ones.
Status Raft::CheckLeaderEntry(LogIndex index, Term term) const {
  if (index > log_.committed() || !log_.ContradictsCommitted(index, term)) {
    return Status::Ok();
  }
  return LeaderLacksEntryError(index);
}

Status Raft::HandleAppend(Message message) {
  // Check the last entry that the message names and that is committed here.
  const LogIndex last = message.index + message.entries.size();
  if (const LogIndex index = std::min(last, log_.committed());
      index > message.index) {
    const Entry& entry = message.entries[index - message.index - 1];
    RETURN_IF_ERROR(CheckLeaderEntry(entry.index, entry.term));
  } else {
    RETURN_IF_ERROR(CheckLeaderEntry(message.index, message.log_term));
  }
  if (message.index < log_.committed()) {
    SendAccepted(log_.committed());
    return Status::Ok();
  }
  if (!log_.Matches(message.index, message.log_term)) {
    SendRefusal(message);
    return Status::Ok();
  }
  // The leader needs no response to a new commit index. If it lacks the last
  // response, it retries after a heartbeat, with the same commit index.
  const bool only_commit = message.entries.empty() &&
                           last == follower()->accepted &&
                           std::min(message.commit, last) > log_.committed();
  RETURN_IF_ERROR(log_.Merge(std::move(message.entries)));
  log_.CommitTo(std::min(message.commit, last));
  if (!only_commit) SendAccepted(last);
  return Status::Ok();
}

// Acknowledges that the log matches the leader's up to `index`, as soon as
// those entries and the term are durable.
void Raft::SendAccepted(LogIndex index) {
  std::get<Follower>(role_).accepted = index;
  Message answer{
      .type = MessageType::kAppendResponse, .to = leader(), .index = index};
  if (index <= log_.stable() && durable_term_ == term_ && !log_.restoring()) {
    Send(std::move(answer));
  } else {
    SendWhenDurable(std::move(answer));
  }
}

// The hint is the newest local entry whose term is at most prevLogTerm. With it
// the leader skips whole terms of conflicting entries (paper 5.3). etcd 3.4
// reads only the hint's index.
void Raft::SendRefusal(const Message& message) {
  const LogIndex hint = log_.GreatestAtMost(message.index, message.log_term);
  Send({.type = MessageType::kAppendResponse,
        .to = message.from,
        .log_term = log_.TermAt(hint).value_or(Term()),
        .index = message.index,
        .reject = true,
        .reject_hint = hint});
}

Status Raft::HandleHeartbeat(const Message& message) {
  if (message.commit > log_.last_index()) {
    return DataLossError(Format("raft: the leader's commit index is {}, but "
                                "the local log ends at {}",
                                message.commit, log_.last_index()))
        .WithReason(Reason::kLogContradicted);
  }
  log_.CommitTo(message.commit);
  Send({.type = MessageType::kHeartbeatResponse,
        .to = message.from,
        .context = message.context});
  return Status::Ok();
}

Status Raft::HandleSnapshot(Message message) {
  const SnapshotMetadata& metadata = message.snapshot->metadata;
  RETURN_IF_ERROR(CheckLeaderEntry(metadata.index, metadata.term));
  if (Restore(&*message.snapshot)) {
    SendAccepted(log_.last_index());
  } else {
    SendAccepted(log_.committed());
  }
  return Status::Ok();
}

// Returns false if the snapshot is not installed, usually because the log
// already has its last entry.
bool Raft::Restore(Snapshot* snapshot) {
  const SnapshotMetadata& metadata = snapshot->metadata;
  if (metadata.index <= log_.committed()) return false;
  if (log_.Matches(metadata.index, metadata.term)) {
    log_.CommitTo(metadata.index);
    return false;
  }
  const Configuration restored = Configuration::From(metadata.conf_state);
  // The snapshot predates this member's addition.
  if (!restored.Contains(options_.id)) return false;
  // The configuration takes effect when the snapshot is applied, because
  // earlier configuration changes may still be queued for applying.
  restored_members_.push_back({metadata.index, restored});
  log_.Restore(std::move(*snapshot));
  return true;
}

// Consecutive proposals share a message.
Status Raft::Forward(Entry entry) {
  const MemberId to = leader();
  if (to == MemberId()) return UnavailableError("raft: no leader");
  if (options_.disable_proposal_forwarding) {
    return UnavailableError("raft: not the leader");
  }
  const uint64_t bytes = EntryBytes(entry);
  if (!messages_.empty() && messages_.back().to == to &&
      messages_.back().from == options_.id &&
      messages_.back().type == MessageType::kPropose &&
      forwarded_bytes_ + bytes <= options_.max_append_bytes) {
    forwarded_bytes_ += bytes;
  } else {
    messages_.push_back(
        {.type = MessageType::kPropose, .to = to, .from = options_.id});
    forwarded_bytes_ = bytes;
  }
  messages_.back().entries.push_back(std::move(entry));
  return Status::Ok();
}

void Raft::HandleReadIndexResponse(const Message& message) {
  if (message.entries.size() != 1) return;
  local_reads_.Answer(message.entries[0].data, message.index, &reads_);
}

}  // namespace strata::raft
