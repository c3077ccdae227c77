#include "raft/shell/waiting_proposals.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "base/check.h"
#include "base/etcd_errors.h"
#include "base/histogram.h"

namespace strata::raft {

uint64_t WaitingProposals::Add(std::unique_ptr<Proposal> proposal,
                               Time deadline) {
  const uint64_t id = proposal->id();
  deadlines_.emplace_back(deadline, id);
  const bool added = waiting_.try_emplace(id, std::move(proposal)).second;
  CHECK(added) << "two requests with the id " << HexId(id);
  return id;
}

void WaitingProposals::Refuse(std::unique_ptr<Proposal> proposal,
                              const Status& why) {
  Answered(1);
  Bump(&counters_->proposals_failed);
  proposal->NoteGivenUp(loop_->Now());
  proposal->Fail(why);
}

Proposal* WaitingProposals::Find(uint64_t id) const {
  const auto at = waiting_.find(id);
  return at == waiting_.end() ? nullptr : at->second.get();
}

std::vector<uint64_t> WaitingProposals::Submitted() const {
  std::set<uint64_t> ids;
  for (const auto& [id, proposal] : waiting_) ids.insert(id);
  for (const uint64_t id : parked_) ids.erase(id);
  return {ids.begin(), ids.end()};
}

// The new entry overwrites any that this member logged at `index` or later in
// an earlier term. Their proposals are not failed here, because another leader
// may still commit those entries. They wait until they are applied or time out.
void WaitingProposals::Logged(uint64_t id, LogIndex index, Term term) {
  while (!own_.empty() && own_.back().index >= index) own_.pop_back();
  own_.push_back({index, term, id});
}

std::vector<uint64_t> WaitingProposals::BoundBefore(Term end) const {
  std::vector<uint64_t> ids;
  for (const auto& [id, proposal] : waiting_) {
    if (proposal->is_bound_to_term && proposal->submitted_in != Term() &&
        proposal->submitted_in < end) {
      ids.push_back(id);
    }
  }
  std::ranges::sort(ids);
  return ids;
}

// A proposal that is parked here may have its entry earlier in the batch that
// is being applied. That is safe, because the machine takes the proposal with
// that entry, before parked proposals are submitted again.
std::unique_ptr<Proposal> WaitingProposals::TakeOwn(const Entry& entry) {
  if (std::exchange(last_term_, entry.term) != entry.term) {
    for (const uint64_t id : BoundBefore(entry.term)) {
      SetSubmitted(Find(id), Term());
      Park(id);
    }
  }
  while (!own_.empty() && own_.front().index < entry.index) own_.pop_front();
  if (own_.empty() || own_.front().index != entry.index) return nullptr;
  const Own own = own_.front();
  own_.pop_front();
  const auto at = waiting_.find(own.id);
  if (at == waiting_.end() || at->second->conf_change) return nullptr;
  if (own.term != entry.term) {
    // Another leader's entry was committed in its place.
    if (!at->second->is_bound_to_term)
      GiveUp(own.id, EtcdError(Reason::kTimedOutLeaderFailed));
    return nullptr;
  }
  return Remove(own.id);
}

void WaitingProposals::SetSubmitted(Proposal* proposal, Term term) {
  if (proposal->submitted_in != Term()) submitted_bytes_ -= proposal->bytes;
  proposal->submitted_in = term;
  if (term != Term()) submitted_bytes_ += proposal->bytes;
}

std::unique_ptr<Proposal> WaitingProposals::Remove(uint64_t id) {
  auto taken = waiting_.extract(id);
  if (taken.empty()) return nullptr;
  if (taken.mapped()->submitted_in != Term())
    submitted_bytes_ -= taken.mapped()->bytes;
  return std::move(taken.mapped());
}

std::unique_ptr<Proposal> WaitingProposals::Take(uint64_t id) {
  std::unique_ptr<Proposal> proposal = Remove(id);
  if (proposal != nullptr) Answered(1);
  return proposal;
}

void WaitingProposals::GiveUp(uint64_t id, const Status& why) {
  if (auto proposal = Remove(id)) Refuse(std::move(proposal), why);
}

void WaitingProposals::GiveUpBound(const Status& why) {
  for (const uint64_t id : BoundBefore(Term(UINT64_MAX))) GiveUp(id, why);
}

void WaitingProposals::GiveUpAll(const Status& why) {
  while (!waiting_.empty()) GiveUp(waiting_.begin()->first, why);
}

void WaitingProposals::Expire(const Status& why, Time now) {
  while (!deadlines_.empty() && deadlines_.front().first <= now) {
    const uint64_t id = deadlines_.front().second;
    deadlines_.pop_front();
    GiveUp(id, why);
  }
}

}  // namespace strata::raft
