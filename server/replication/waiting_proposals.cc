#include "server/replication/waiting_proposals.h"

#include <set>

#include "base/bytes.h"
#include "base/check.h"
#include "base/histogram.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"

namespace strata::server {
namespace {

// A v2 request is known by an id of its own, as in etcd.
uint64_t IdOf(const Proposal& proposal) {
  if (proposal.conf_change) return proposal.conf_change->id;
  return proposal.request->has_v2() ? proposal.request->v2().id()
                                    : proposal.request->header().id();
}

}  // namespace

uint64_t WaitingProposals::Add(std::unique_ptr<Proposal> proposal,
                               Time deadline) {
  const uint64_t id = IdOf(*proposal);
  deadlines_.emplace_back(deadline, id);
  const bool added = waiting_.try_emplace(id, std::move(proposal)).second;
  CHECK(added) << "two requests with the id " << HexId(id);
  return id;
}

void WaitingProposals::Refuse(std::unique_ptr<Proposal> proposal,
                              const Status& why) {
  AnswerTo(*proposal, /*decided=*/false, why, loop_->Now());
}

const Proposal* WaitingProposals::Find(uint64_t id) const {
  const auto at = waiting_.find(id);
  return at == waiting_.end() ? nullptr : at->second.get();
}

std::vector<uint64_t> WaitingProposals::Submitted() const {
  std::set<uint64_t> ids;
  for (const auto& [id, proposal] : waiting_) ids.insert(id);
  for (const uint64_t id : parked_) ids.erase(id);
  return {ids.begin(), ids.end()};
}

// Entries of an earlier term from this index on may still be committed. So
// their proposals are not given up here: the entries that come to be applied
// say whether they are lost, or their deadlines end the wait.
void WaitingProposals::Logged(uint64_t id, LogIndex index, Term term) {
  while (!own_.empty() && own_.back().index >= index) own_.pop_back();
  own_.push_back({index, term, id});
}

std::unique_ptr<Proposal> WaitingProposals::TakeOwn(const raft::Entry& entry) {
  while (!own_.empty() && own_.front().index < entry.index) own_.pop_front();
  if (own_.empty() || own_.front().index != entry.index) return nullptr;
  const Own own = own_.front();
  own_.pop_front();
  const auto at = waiting_.find(own.id);
  if (at == waiting_.end() || at->second->conf_change) return nullptr;
  if (own.term != entry.term) {
    // Another leader's entry was committed in its place.
    GiveUp(own.id, errors::TimedOutLeaderFailed());
    return nullptr;
  }
  std::unique_ptr<Proposal> proposal = std::move(at->second);
  waiting_.erase(at);
  return proposal;
}

void WaitingProposals::Reply(uint64_t id, StatusOr<ApplyResult> result,
                             Time now) {
  Answer(id, /*decided=*/true, std::move(result), now);
}

void WaitingProposals::GiveUp(uint64_t id, const Status& why) {
  Answer(id, /*decided=*/false, why, loop_->Now());
}

void WaitingProposals::GiveUpAll(const Status& why) {
  while (!waiting_.empty()) GiveUp(waiting_.begin()->first, why);
}

void WaitingProposals::Expire(const Status& why) {
  const Time now = loop_->Now();
  while (!deadlines_.empty() && deadlines_.front().first <= now) {
    const uint64_t id = deadlines_.front().second;
    deadlines_.pop_front();
    Answer(id, /*decided=*/false, why, now);
  }
}

void WaitingProposals::Answer(uint64_t id, bool decided,
                              StatusOr<ApplyResult>&& result, Time now) {
  const auto at = waiting_.find(id);
  if (at == waiting_.end()) return;
  const std::unique_ptr<Proposal> proposal = std::move(at->second);
  waiting_.erase(at);
  AnswerTo(*proposal, decided, std::move(result), now);
}

void WaitingProposals::AnswerTo(const Proposal& proposal, bool decided,
                                StatusOr<ApplyResult>&& result, Time now) {
  Answered(1);
  if (!decided) Bump(&counters_->proposals_failed);
  if (!proposal.conf_change) {
    counters_->request_times.AddProposed(*proposal.request, decided,
                                         now - proposal.proposed);
  }
  proposal.reply(std::move(result));
}

}  // namespace strata::server
