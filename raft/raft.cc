#include "raft/raft.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"

namespace strata::raft {
namespace {

bool IsVote(MessageType type) {
  return type == MessageType::kVote || type == MessageType::kPreVote;
}

// Only a leader sends these.
bool IsFromLeader(MessageType type) {
  return type == MessageType::kAppend || type == MessageType::kHeartbeat ||
         type == MessageType::kSnapshot;
}

bool TravelsWithoutTerm(MessageType type) {
  return type == MessageType::kPropose || type == MessageType::kReadIndex;
}

}  // namespace

std::string_view ToString(RoleName role) {
  switch (role) {
    case RoleName::kFollower:
      return "follower";
    case RoleName::kPreCandidate:
      return "pre-candidate";
    case RoleName::kCandidate:
      return "candidate";
    case RoleName::kLeader:
      return "leader";
  }
  return "";
}

Raft::Raft(const RaftOptions& options, const RaftStart& start,
           const LogStorage* storage)
    : options_(options),
      storage_(storage),
      random_(options.random_seed),
      log_(storage, start.hard_state.commit, start.applied,
           options.cache_bytes),
      configuration_(Configuration::From(start.conf_state)),
      term_(start.hard_state.term),
      vote_(start.hard_state.vote),
      local_reads_(random_.Next()),
      given_hard_state_(start.hard_state),
      given_soft_state_({.term = term_}),
      durable_term_(term_) {
  CHECK_NE(options_.id, MemberId());
  CHECK_GT(options_.heartbeat_ticks, 0U);
  CHECK_LT(options_.heartbeat_ticks, options_.election_ticks);
  ResetElection(term_);
  if (start.had_torn_end) {
    doubt_.emplace(options_.id, term_, options_.election_ticks);
  }
}

MemberId Raft::leader() const {
  if (is_leader()) return options_.id;
  return follower() != nullptr ? follower()->leader : MemberId();
}

RoleName Raft::role_name() const {
  if (is_leader()) return RoleName::kLeader;
  if (follower() != nullptr) return RoleName::kFollower;
  return std::get<Candidate>(role_).pre ? RoleName::kPreCandidate
                                        : RoleName::kCandidate;
}

bool Raft::Promotable() const {
  return configuration_.voters.Contains(options_.id) && !log_.restoring() &&
         restored_members_.empty();
}

void Raft::ResetElection(Term term) {
  if (term != term_) {
    CHECK_GT(term, term_);
    term_ = term;
    vote_ = MemberId();
  }
  election_elapsed_ = 0;
  election_timeout_ =
      options_.election_ticks +
      static_cast<uint32_t>(random_.Below(options_.election_ticks));
}

void Raft::BecomeFollower(Term term, MemberId leader) {
  ResetElection(term);
  role_ = Follower{.leader = leader};
  local_reads_.RetryAll();
}

void Raft::Tick() {
  local_reads_.Tick(options_.election_ticks, 10 * options_.election_ticks,
                    &lost_reads_);
  if (is_leader()) {
    TickLeader();
  } else {
    TickElection();
  }
}

Status Raft::CheckMessage(const Message& message) const {
  const auto wrong = [&](std::string_view what) {
    return InvalidArgumentError(Format("raft: {} from {} {}",
                                       MessageTypeName(message.type),
                                       HexId(message.from.value()), what));
  };
  if (message.to != options_.id) return wrong("is for another member");
  if (message.from == MemberId()) return wrong("has no sender");
  if ((message.term == Term()) != TravelsWithoutTerm(message.type)) {
    return wrong("has an invalid term");
  }
  if (message.type == MessageType::kSnapshot &&
      (!message.snapshot || message.snapshot->metadata.index == LogIndex())) {
    return wrong("has no snapshot");
  }
  if (message.type == MessageType::kAppend) {
    LogIndex index = message.index;
    for (const Entry& entry : message.entries) {
      if (entry.index != ++index) return wrong("skips an entry");
      if (entry.term == Term()) return wrong("has an entry without a term");
    }
  }
  return Status::Ok();
}

Status Raft::Step(Message message) {
  RETURN_IF_ERROR(CheckMessage(message));
  if (message.term == Term()) return StepWithoutTerm(std::move(message));
  if (doubt_ && IsVote(message.type)) {
    doubt_->HearCandidate(message, configuration_.voters);
  }
  if (message.term < term_) {
    StepLowerTerm(message);
    return Status::Ok();
  }
  if (message.term > term_) {
    if (!StepHigherTerm(message)) return Status::Ok();
  }
  if (IsVote(message.type)) {
    HandleVoteRequest(message);
    return Status::Ok();
  }
  return StepRole(std::move(message));
}

// Whether the leader was heard from within the minimum election timeout. Vote
// requests are then ignored (paper 6, thesis 4.2.3).
bool Raft::InLease() const {
  return options_.check_quorum && leader() != MemberId() &&
         election_elapsed_ < options_.election_ticks;
}

// Adopts a higher term (paper 5.1). Returns false if the message is ignored.
bool Raft::StepHigherTerm(const Message& message) {
  const bool vote = IsVote(message.type);
  if (vote && message.context != kTransferContext && InLease()) {
    return false;
  }
  if (message.type == MessageType::kPreVote) {
    // A pre-vote does not change the term (thesis 9.6).
  } else if (message.type == MessageType::kPreVoteResponse && !message.reject) {
    // A granted pre-vote carries the proposed term, not the voter's.
  } else {
    BecomeFollower(message.term,
                   IsFromLeader(message.type) ? message.from : MemberId());
  }
  return true;
}

// A stale leader has to learn the newer term from a response: it may ignore
// this member's vote requests, or get none because this is a learner or does
// not know it yet. So does a stale pre-candidate.
void Raft::StepLowerTerm(const Message& message) {
  if (message.type == MessageType::kHeartbeat ||
      message.type == MessageType::kAppend) {
    Send({.type = MessageType::kAppendResponse, .to = message.from});
  } else if (message.type == MessageType::kPreVote) {
    Send({.type = MessageType::kPreVoteResponse,
          .to = message.from,
          .reject = true});
  } else if (message.type == MessageType::kPreVoteResponse && message.reject) {
    LearnCommit(message);
  }
}

Status Raft::StepWithoutTerm(Message message) {
  if (is_leader()) {
    if (message.type == MessageType::kPropose) {
      return HandleProposals(std::move(message));
    }
    HandleReadIndex(std::move(message));
    return Status::Ok();
  }
  // The sender believes that this member leads. Each hop leads to the leader of
  // a later term, so forwarding terminates, even if a proposal returns to its
  // sender. A new leader retries its own reads.
  if (leader() == MemberId()) return Status::Ok();
  if (message.type == MessageType::kReadIndex && leader() == message.from) {
    return Status::Ok();
  }
  message.to = leader();
  messages_.push_back(std::move(message));
  return Status::Ok();
}

Status Raft::StepRole(Message message) {
  switch (message.type) {
    case MessageType::kAppend:
    case MessageType::kHeartbeat:
    case MessageType::kSnapshot:
      return HearLeader(std::move(message));
    case MessageType::kVoteResponse:
    case MessageType::kPreVoteResponse:
      HandleVoteResponse(message);
      break;
    case MessageType::kAppendResponse:
      HandleAppendResponse(message);
      break;
    case MessageType::kHeartbeatResponse:
      HandleHeartbeatResponse(message);
      break;
    case MessageType::kTransferLeader:
      HandleTransfer(message.from);
      break;
    case MessageType::kTimeoutNow:
      // The leader may count on an acknowledgement of entries that were lost.
      if (!is_leader() && !doubt_) StartElection(/*transfer=*/true);
      break;
    case MessageType::kReadIndexResponse:
      HandleReadIndexResponse(message);
      break;
    default:
      break;
  }
  return Status::Ok();
}

void Raft::Send(Message message) {
  message.from = options_.id;
  if (message.term == Term()) message.term = term_;
  messages_.push_back(std::move(message));
}

void Raft::SendWhenDurable(Message message) {
  message.from = options_.id;
  if (message.term == Term()) message.term = term_;
  held_.push_back({.sequence = std::nullopt, .message = std::move(message)});
}

}  // namespace strata::raft
