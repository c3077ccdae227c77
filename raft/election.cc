#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/raft.h"

// Leader election (paper 5.2, 5.4.1), with pre-vote (thesis 9.6) and leadership
// transfer (thesis 3.10).
namespace strata::raft {

void Raft::TickElection() {
  if (doubt_) {
    doubt_->Tick();
    if (doubt_->expired()) doubt_.reset();
  }
  ++election_elapsed_;
  const uint32_t timeout = election_timeout_ + options_.campaign_delay_ticks;
  if (election_elapsed_ < timeout || !Promotable()) return;
  election_elapsed_ = 0;
  StartElection(/*transfer=*/false);
}

// The shortened timeout is still randomized, to avoid split votes. Members that
// have not noticed the failure ignore the request, so campaigning too early
// costs at most one election timeout.
void Raft::ReportGone(MemberId member) {
  constexpr uint32_t kSpreadTicks = 3;
  if (follower() == nullptr || leader() != member) return;
  BecomeFollower(term_, MemberId());
  election_timeout_ = 1 + static_cast<uint32_t>(random_.Below(
                              std::min(kSpreadTicks, options_.election_ticks)));
}

void Raft::Campaign() { StartElection(/*transfer=*/false); }

void Raft::StartElection(bool transfer) {
  if (is_leader() || !Promotable()) return;
  if (HasUnappliedChange()) return;
  // A member in doubt may be unable to vote for itself. Its pre-vote requests
  // still show the others where its log ends.
  if ((options_.pre_vote && !transfer) || doubt_) {
    BecomePreCandidate();
  } else {
    BecomeCandidate(transfer);
  }
}

// With such a change, a candidate would count votes by an old configuration.
bool Raft::HasUnappliedChange() const {
  std::vector<Entry> entries;
  LogIndex next = log_.applied() + 1;
  while (next <= log_.committed()) {
    entries.clear();
    // An unreadable entry may be a configuration change.
    if (!log_.Read(next, log_.committed() + 1, options_.max_append_bytes,
                   &entries)
             .ok()) {
      return true;
    }
    for (const Entry& entry : entries) {
      if (entry.type != EntryType::kNormal) return true;
    }
    next = entries.back().index + 1;
  }
  return false;
}

void Raft::BecomePreCandidate() {
  // Neither term nor vote change.
  ResetElection(term_);
  role_ = Candidate{.pre = true};
  local_reads_.RetryAll();
  AskForVotes(MessageType::kPreVote, term_ + 1, /*transfer=*/false);
  CountVote(options_.id, true);
}

// Vote requests wait for the disk, like votes. Otherwise the candidate could
// crash, campaign again in the same term with a shorter log, and count votes
// that were granted to the longer one. Its own vote is a held message to
// itself.
void Raft::BecomeCandidate(bool transfer) {
  ResetElection(term_ + 1);
  vote_ = options_.id;
  role_ = Candidate{.pre = false};
  local_reads_.RetryAll();
  AskForVotes(MessageType::kVote, term_, transfer);
  SendWhenDurable({.type = MessageType::kVoteResponse, .to = options_.id});
}

void Raft::AskForVotes(MessageType type, Term term, bool transfer) {
  for (MemberId voter : configuration_.voters.All()) {
    if (voter == options_.id) continue;
    Message request{.type = type,
                    .to = voter,
                    .term = term,
                    .log_term = log_.LastTerm(),
                    .index = log_.last_index()};
    if (transfer) request.context = kTransferContext;
    if (type == MessageType::kPreVote) {
      Send(std::move(request));
    } else {
      SendWhenDurable(std::move(request));
    }
  }
}

bool Raft::MayVoteFor(LogIndex last, Term last_term) {
  if (!log_.IsUpToDate(last, last_term)) return false;
  return !doubt_ || doubt_->AllowsVote(last, last_term, configuration_.voters);
}

void Raft::HandleVoteRequest(const Message& message) {
  const bool pre = message.type == MessageType::kPreVote;
  const bool free = vote_ == message.from ||
                    (vote_ == MemberId() && leader() == MemberId()) ||
                    (pre && message.term > term_);
  const bool grant = free && MayVoteFor(message.index, message.log_term);
  // A rejection carries this member's term, and 0 is not a valid one.
  if (!grant && term_ == Term()) return;
  // A learner responds too: it may have been promoted without knowing it yet.
  Message answer{
      .type = pre ? MessageType::kPreVoteResponse : MessageType::kVoteResponse,
      .to = message.from,
      .term = grant ? message.term : term_,
      .reject = !grant};
  if (!grant) {
    answer.commit = log_.committed();
    answer.log_term = log_.TermAt(log_.committed()).value_or(Term());
  }
  if (pre) return Send(std::move(answer));
  if (grant) {
    election_elapsed_ = 0;
    vote_ = message.from;
  }
  SendWhenDurable(std::move(answer));
}

// A Strata member's rejection carries its commit index. This unblocks a
// candidate that uses an old configuration because it does not know that a
// change in its log is committed.
void Raft::LearnCommit(const Message& refusal) {
  if (refusal.log_term != Term() &&
      log_.Matches(refusal.commit, refusal.log_term)) {
    log_.CommitTo(refusal.commit);
  }
}

void Raft::HandleVoteResponse(const Message& message) {
  if (message.reject) LearnCommit(message);
  const Candidate* candidacy = candidate();
  if (candidacy == nullptr) return;
  const bool pre = message.type == MessageType::kPreVoteResponse;
  if (pre != candidacy->pre) return;
  // Ignore a pre-vote that was granted for an earlier term.
  if (pre && !message.reject && message.term != term_ + 1) return;
  CountVote(message.from, !message.reject);
}

void Raft::CountVote(MemberId from, bool granted) {
  auto& votes = candidate()->votes;
  const auto said = [&](MemberId voter) -> std::optional<bool> {
    for (const auto& [member, vote] : votes) {
      if (member == voter) return vote;
    }
    return std::nullopt;
  };
  if (!said(from).has_value()) votes.emplace_back(from, granted);
  const VoteResult result = configuration_.voters.Result(said);
  if (result == VoteResult::kLost) {
    BecomeFollower(term_, MemberId());
  } else if (result == VoteResult::kWon && candidate()->pre) {
    WinPreVote();
  } else if (result == VoteResult::kWon) {
    BecomeLeader();
  }
}

// A rejection may have revealed a committed configuration change.
void Raft::WinPreVote() {
  if (HasUnappliedChange()) return BecomeFollower(term_, MemberId());
  // A candidate votes for itself.
  if (!MayVoteFor(log_.last_index(), log_.LastTerm())) return;
  BecomeCandidate(/*transfer=*/false);
}

void Raft::BecomeLeader() {
  ResetElection(term_);
  doubt_.reset();  // no voter has a more up-to-date log
  role_ = Leader{.pending_conf_index = log_.last_index()};
  local_reads_.RetryAll();
  UpdatePeers(leading());
  // A quorum must respond within the first election timeout.
  for (Peer& peer : leading()->peers) peer.progress.recent_active = false;
  // Committing this no-op also commits all entries of earlier terms (paper
  // 5.4.2, 8).
  Entry first;
  if (options_.first_entry != nullptr) {
    first.data = options_.first_entry(term_, log_.last_index() + 1);
  }
  AppendAsLeader(std::move(first));
}

}  // namespace strata::raft
