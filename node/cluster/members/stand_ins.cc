#include "node/cluster/members/stand_ins.h"

#include <algorithm>
#include <chrono>

namespace strata::node {
namespace {

// A member whose peer does not dial it calls that peer every second.
constexpr Duration kCallLifetime = std::chrono::seconds(3);
constexpr Duration kLasting = std::chrono::seconds(3);

}  // namespace

Duration StandIns::Wait(MemberId member, uint64_t process, Time now) {
  State& state = members_[member];
  if (state.waiting != process || !state.waiting_since) {
    state.waiting = process;
    state.waiting_since = now;
  }
  return now - *state.waiting_since;
}

void StandIns::Admit(MemberId member, const Greeting& caller, Time now) {
  State& state = members_[member];
  if (!IsAdmitted(member, caller.process)) {
    state.admitted = true;
    state.process = caller.process;
    state.since = now;
    state.waiting_since.reset();
  }
  state.called = now;
  state.term = std::max(state.term, caller.history.term);
  state.applied = std::max(state.applied, caller.history.applied);
}

bool StandIns::IsAdmitted(MemberId member, uint64_t process) const {
  const auto at = members_.find(member);
  return at != members_.end() && at->second.admitted &&
         at->second.process == process;
}

uint64_t StandIns::Running(MemberId member, Time now) const {
  const auto at = members_.find(member);
  if (at == members_.end() || !at->second.admitted) return 0;
  return now - at->second.called <= kCallLifetime ? at->second.process : 0;
}

std::vector<MemberId> StandIns::Lasting(Time now) const {
  std::vector<MemberId> lasting;
  for (const auto& [id, state] : members_) {
    if (Running(id, now) != 0 && state.called - state.since >= kLasting)
      lasting.push_back(id);
  }
  return lasting;
}

void StandIns::Promised(MemberId member, Term term) {
  const auto at = members_.find(member);
  if (at == members_.end() || !at->second.admitted) return;
  at->second.term = std::max(at->second.term, term);
}

bool StandIns::Outdates(MemberId member, const Greeting& other) {
  const auto at = members_.find(member);
  if (at == members_.end() || other.term == Term()) return false;
  State& state = at->second;
  if (state.admitted && state.process != other.process &&
      (other.term < state.term ||
       std::max(other.last_index, other.history.applied) < state.applied)) {
    state.outdated = other.process;
  }
  return state.outdated == other.process;
}

uint64_t StandIns::Outdated(MemberId member) const {
  const auto at = members_.find(member);
  return at == members_.end() ? 0 : at->second.outdated;
}

void StandIns::Dismiss(MemberId member) {
  const auto at = members_.find(member);
  if (at == members_.end()) return;
  at->second = {.outdated = at->second.outdated};
}

}  // namespace strata::node
