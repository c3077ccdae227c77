#include "node/cluster/members/feature_support.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

constexpr Duration kSupportPoll = std::chrono::milliseconds(500);
constexpr Duration kSupportPatience = std::chrono::seconds(1);

}  // namespace

void FeatureSupport::Check(Done done) {
  const raft::ConfState members = member_->cluster.conf_state();
  MutexLock lock(&mutex_);
  const auto supports = [this](MemberId id) REQUIRES(mutex_) {
    const auto peer = peers_.find(id);
    return id == member_->self || (peer != peers_.end() && peer->second.asked &&
                                   peer->second.refusal.ok());
  };
  const bool stopped = tasks_.stopped();
  if (stopped || member_->world.leader_client == nullptr ||
      (std::ranges::all_of(members.voters, supports) &&
       std::ranges::all_of(members.learners, supports))) {
    lock.Unlock();
    return done(stopped ? errors::Stopped() : Status::Ok());
  }
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  member_->world.loop->Post([this] {
    member_->timers.After(kSupportPatience, [this] { Decide(true); });
    std::exchange(polling_, true) ? AskAll() : Poll();
    Decide(false);
  });
}

void FeatureSupport::Stop() {
  tasks_.Stop();
  std::vector<Done> waiting;
  {
    const MutexLock lock(&mutex_);
    waiting.swap(waiting_);
  }
  for (const Done& done : waiting) done(errors::Stopped());
}

void FeatureSupport::Poll() {
  member_->timers.After(kSupportPoll, [this] { Poll(); });
  AskAll();
}

void FeatureSupport::AskAll() {
  if (tasks_.stopped()) return;
  std::vector<MemberId> others = member_->OtherMembers();
  {
    const MutexLock lock(&mutex_);
    std::erase_if(peers_, [&](const auto& peer) {
      return std::ranges::count(others, peer.first) == 0;
    });
    std::erase_if(others, [this](MemberId id) REQUIRES(mutex_) {
      return std::exchange(peers_[id].asking, true);
    });
  }
  for (const MemberId id : others) {
    member_->world.leader_client->Release(
        id, tasks_.Bind([this, id](const StatusOr<MemberRelease>& release) {
          Heard(id, release);
        }));
  }
}

void FeatureSupport::Heard(MemberId id,
                           const StatusOr<MemberRelease>& release) {
  {
    const MutexLock lock(&mutex_);
    const auto found = peers_.find(id);
    if (found == peers_.end()) return;
    Peer& peer = found->second;
    peer.asking = false;
    peer.asked = true;
    if (release.ok()) {
      const bool has = feature_ == Feature::kDeadlines
                           ? release->keeps_deadlines
                           : release->keeps_history;
      peer.refusal =
          has ? Status::Ok()
              : Unsupported(feature_,
                            Format("member {} runs {}", HexId(id.value()),
                                   release->knows_new_voters ? "an older Strata"
                                                             : "etcd"));
    } else if (feature_ == Feature::kKeptHistory) {
      peer.refusal = Status::Ok();  // it catches up after its upgrade
    }
  }
  Decide(false);
}

void FeatureSupport::Decide(bool impatient) {
  std::vector<Done> waiting;
  Status verdict;
  {
    const MutexLock lock(&mutex_);
    for (auto& [id, peer] : peers_) {
      const bool awaited = peer.asking && (!peer.asked || !peer.refusal.ok());
      if (awaited && !impatient) return;
      peer.asked = true;
      if (verdict.ok()) verdict = peer.refusal;
    }
    waiting.swap(waiting_);
  }
  for (const Done& done : waiting) done(verdict);
}

}  // namespace strata::node
