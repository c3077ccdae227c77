#include <utility>

#include "base/check.h"
#include "raft/raft.h"

// The leader's rules: proposals, commitment, reads, heartbeats and leadership
// transfer. Log replication is in replication.cc.
namespace strata::raft {

void Raft::TickLeader() {
  Leader* self = leading();
  if (++election_elapsed_ >= options_.election_ticks) {
    election_elapsed_ = 0;
    if (options_.check_quorum && !QuorumActive()) {
      return BecomeFollower(term_, MemberId());
    }
    self->transferee = MemberId();  // the transfer has timed out
  }
  if (++self->heartbeat_elapsed >= options_.heartbeat_ticks) {
    self->heartbeat_elapsed = 0;
    SendHeartbeats();
  }
}

// Returns whether a quorum has responded since the last call (thesis 6.2).
bool Raft::QuorumActive() {
  Leader* self = leading();
  const auto active = [&](MemberId voter) -> std::optional<bool> {
    if (voter == options_.id) return true;
    const Peer* peer = self->Find(voter);
    return peer != nullptr && peer->progress.recent_active;
  };
  const bool quorum = configuration_.voters.Result(active) == VoteResult::kWon;
  for (Peer& peer : self->peers) peer.progress.recent_active = false;
  return quorum;
}

// A heartbeat has no consistency check, so its commit index is capped at the
// follower's matchIndex. It repeats the newest unconfirmed read round.
void Raft::SendHeartbeats() {
  const uint64_t round = leading()->reads.Newest();
  for (const Peer& peer : leading()->peers) {
    const LogIndex commit = std::min(peer.progress.match(), log_.committed());
    Message heartbeat{
        .type = MessageType::kHeartbeat, .to = peer.id, .commit = commit};
    if (round != 0) heartbeat.context = EncodeRound(round);
    Send(std::move(heartbeat));
  }
}

Status Raft::Propose(std::string data) {
  return ProposeEntry({.data = std::move(data)});
}

Status Raft::ProposeConfChange(const ConfChange& change) {
  return ProposeEntry(
      {.type = EntryType::kConfChange, .data = EncodeConfChange(change)});
}

Status Raft::ProposeConfChange(const ConfChangeV2& change) {
  return ProposeEntry(
      {.type = EntryType::kConfChangeV2, .data = EncodeConfChangeV2(change)});
}

Status Raft::ProposeEntry(Entry entry) {
  if (follower() != nullptr) return Forward(std::move(entry));
  if (!is_leader()) return UnavailableError("raft: no leader");
  RETURN_IF_ERROR(AdmitProposal(EntryBytes(entry)));
  if (entry.type != EntryType::kNormal) {
    RETURN_IF_ERROR(AdmitConfChange(entry));
  }
  AppendAsLeader(std::move(entry));
  return Status::Ok();
}

bool Raft::TakesProposals() const {
  if (!is_leader()) return leader() != MemberId();
  const Leader& self = std::get<Leader>(role_);
  return self.transferee == MemberId() && self.retire_at == LogIndex();
}

// A proposal above the limit is admitted if no other is uncommitted.
Status Raft::AdmitProposal(uint64_t bytes) const {
  if (!TakesProposals()) {
    return UnavailableError("raft: leadership transfer in progress");
  }
  const uint64_t before = std::get<Leader>(role_).uncommitted.bytes();
  if (before > 0 && before + bytes > options_.max_uncommitted_bytes) {
    return ResourceExhaustedError("raft: too many uncommitted entries");
  }
  return Status::Ok();
}

Status Raft::AdmitConfChange(const Entry& entry) const {
  ASSIGN_OR_RETURN(const ConfChangeV2 change, DecodeConfChangeEntry(entry));
  if (std::get<Leader>(role_).pending_conf_index > log_.applied()) {
    return FailedPreconditionError(
        "raft: another configuration change is not yet applied");
  }
  if (configuration_.joint() != change.LeavesJoint()) {
    return FailedPreconditionError(
        configuration_.joint() ? "raft: the joint configuration must be left"
                               : "raft: no joint configuration to leave");
  }
  return Status::Ok();
}

void Raft::AppendAsLeader(Entry entry) {
  Leader* self = leading();
  entry.term = term_;
  entry.index = log_.last_index() + 1;
  // Empty entries are exempt from the limit.
  if (!entry.data.empty()) {
    self->uncommitted.Add(entry.index, EntryBytes(entry));
  }
  self->proposed_bytes += EntryBytes(entry);
  if (entry.type != EntryType::kNormal) self->pending_conf_index = entry.index;
  log_.Append(std::move(entry));
}

// Appends forwarded proposals. As in etcd, a configuration change that is not
// allowed yet becomes an empty entry.
Status Raft::HandleProposals(Message message) {
  uint64_t bytes = 0;
  for (const Entry& entry : message.entries) bytes += EntryBytes(entry);
  // The proposer times out, as if the network had dropped the message.
  if (!AdmitProposal(bytes).ok()) return Status::Ok();
  for (Entry& entry : message.entries) {
    if (entry.type != EntryType::kNormal && !AdmitConfChange(entry).ok()) {
      entry = Entry{};
    }
    AppendAsLeader(std::move(entry));
  }
  return Status::Ok();
}

LogIndex Raft::MatchOf(MemberId member) const {
  if (member == options_.id) return log_.stable();
  const Peer* peer = std::get<Leader>(role_).Find(member);
  return peer == nullptr ? LogIndex() : peer->progress.match();
}

// Only an entry of the current term is committed by counting replicas. Earlier
// entries are committed with it (paper 5.4.2, figure 8).
bool Raft::MaybeCommit() {
  const auto match = [this](MemberId member) {
    return MatchOf(member).value();
  };
  LogIndex index(configuration_.voters.Value(match));
  if (index <= log_.committed() || index > log_.last_index()) return false;
  if (!log_.Matches(index, term_)) return false;
  log_.CommitTo(index);
  leading()->uncommitted.CommittedTo(index);
  return true;
}

// Until then, a leader's commit index may be behind its predecessor's (paper
// 8).
bool Raft::CommittedInTerm() const {
  return log_.Matches(log_.committed(), term_);
}

void Raft::HandleReadIndex(Message message) {
  if (message.entries.size() != 1) return;
  std::string context = std::move(message.entries[0].data);
  if (ConfirmsItself(message)) {
    return AnswerRead({.from = message.from,
                       .context = std::move(context),
                       .index = log_.committed()});
  }
  // If the queue is full, the request is dropped and the reader retries.
  leading()->reads.Add(message.from, std::move(context));
}

// A heartbeat round shows that a quorum was still in this leader's term after
// the read began. The request itself shows that for its sender, and the sender
// and the leader are a majority of three voters.
bool Raft::ConfirmsItself(const Message& read) const {
  if (read.log_term != term_ || !CommittedInTerm()) return false;
  const auto confirms = [&](MemberId voter) -> std::optional<bool> {
    return voter == options_.id || voter == read.from;
  };
  return configuration_.voters.Result(confirms) == VoteResult::kWon;
}

void Raft::StartReadRound() {
  Leader* self = leading();
  if (!self->reads.CanStart() || !CommittedInTerm()) return;
  self->reads.Start(log_.committed());
  SendHeartbeats();
  ConfirmReads();
}

void Raft::HandleHeartbeatResponse(const Message& message) {
  Leader* self = leading();
  if (self == nullptr) return;
  Peer* peer = self->Find(message.from);
  if (peer == nullptr) return;
  Progress& progress = peer->progress;
  progress.recent_active = true;
  progress.HeartbeatAnswered();
  // The follower is alive but behind: an append may have been lost.
  if (progress.match() < log_.last_index()) progress.must_send = true;
  const uint64_t round = DecodeRound(message.context);
  if (round > progress.read_round && round <= self->reads.last()) {
    progress.read_round = round;
    ConfirmReads();
  }
}

void Raft::ConfirmReads() {
  Leader* self = leading();
  if (self->reads.Newest() == 0) return;
  const uint64_t round =
      configuration_.voters.Value([&](MemberId voter) -> uint64_t {
        if (voter == options_.id) return self->reads.last();
        const Peer* peer = self->Find(voter);
        return peer == nullptr ? 0 : peer->progress.read_round;
      });
  for (ReadRounds::Request& request : self->reads.Confirm(round)) {
    AnswerRead(std::move(request));
  }
}

void Raft::AnswerRead(ReadRounds::Request request) {
  if (request.from == options_.id) {
    return local_reads_.Answer(request.context, request.index, &reads_);
  }
  Send({.type = MessageType::kReadIndexResponse,
        .to = request.from,
        .index = request.index,
        .entries = {{.data = std::move(request.context)}}});
}

void Raft::TransferLeadership(MemberId to) {
  if (is_leader()) return HandleTransfer(to);
  if (leader() == MemberId()) return;
  Message request{.type = MessageType::kTransferLeader,
                  .to = leader(),
                  .from = to,
                  .term = term_};
  messages_.push_back(std::move(request));
}

void Raft::HandleTransfer(MemberId to) {
  Leader* self = leading();
  if (self == nullptr || to == options_.id || to == self->transferee) return;
  Peer* peer = self->Find(to);
  if (peer == nullptr || !configuration_.voters.Contains(to)) return;
  // The transfer may take one election timeout (thesis 3.10).
  election_elapsed_ = 0;
  self->transferee = to;
  peer->progress.must_send = true;
  FinishTransfer(peer);
}

void Raft::FinishTransfer(Peer* peer) {
  if (leading()->transferee != peer->id) return;
  if (peer->progress.match() != log_.last_index()) return;
  Send({.type = MessageType::kTimeoutNow, .to = peer->id});
}

}  // namespace strata::raft
