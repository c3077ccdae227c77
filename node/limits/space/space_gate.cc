#include "node/limits/space/space_gate.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/limits.h"
#include "node/common/errors.h"
#include "node/limits/space/space_cost.h"

namespace strata::node {
namespace {

constexpr Duration kShortestPoll = std::chrono::milliseconds(1);
constexpr Duration kPollInterval = std::chrono::milliseconds(10);
// Longer than DiskSpace takes to decide that the disk is full, and shorter than
// the five seconds that etcdctl waits.
constexpr Duration kLongestWait = std::chrono::seconds(4);
constexpr Duration kLongestPacing = std::chrono::milliseconds(500);

Status NoSpaceInCluster() {
  return ResourceExhaustedError(
      "etcdserver: no space left: too many members of the cluster have a full "
      "disk; delete keys and compact, or free other space on their disks");
}

}  // namespace

SpaceGate::SpaceGate(Loop* loop, std::string member,
                     std::function<void()> measure,
                     std::function<Duration()> delay)
    : loop_(loop),
      member_(std::move(member)),
      measure_(std::move(measure)),
      delay_(std::move(delay)) {}

Status SpaceGate::NoSpaceHere() const {
  return ResourceExhaustedError(
             Format("etcdserver: no space left: the disk of member {} is full; "
                    "delete keys and compact, or free other space on the disk",
                    member_))
      .WithReason(Reason::kDiskFull);
}

Status SpaceGate::CheckStall() const {
  if (stalls_.load(std::memory_order_relaxed) == 0) return Status::Ok();
  return ResourceExhaustedError(
             Format("etcdserver: no space left: the disk of member {} is full, "
                    "and it cannot follow the cluster; use another member, and "
                    "free space on the disk",
                    member_))
      .WithReason(Reason::kDiskFull);
}

Status SpaceGate::Check() const {
  RETURN_IF_ERROR(CheckStall());
  if (full_) return NoSpaceHere();
  return cluster_full_ ? NoSpaceInCluster() : Status::Ok();
}

std::optional<SpaceClaim> SpaceGate::Claim(int64_t cost) {
  if (full_ || cluster_full_) return std::nullopt;
  // The reserve absorbs an ordinary request that exceeds the limit, but not a
  // very large one.
  const int64_t excess =
      std::max<int64_t>(0, cost - CostOfBytes(limits::kMaxLogBatchBytes));
  int64_t before = claimed_;
  do {
    if (before + excess >= limit_ || before >= cluster_limit_) {
      return std::nullopt;
    }
  } while (!claimed_.compare_exchange_weak(before, before + cost));
  int64_t largest = largest_claim_;
  while (largest < cost && !largest_claim_.compare_exchange_weak(largest, cost))
    continue;
  return SpaceClaim(&released_, cost);
}

std::optional<SpaceClaim> SpaceGate::TryClaim(int64_t cost) {
  if (polling_) return std::nullopt;  // others have waited longer
  if (delay_() > Duration::zero()) return std::nullopt;
  return Claim(cost);
}

void SpaceGate::Charge(int64_t cost) {
  claimed_ += cost;
  released_ += cost;
}

void SpaceGate::Wait(int64_t cost, Done done) {
  Status refusal = Check();
  if (refusal.ok()) {
    const MutexLock lock(&mutex_);
    if (stopped_) {
      refusal = errors::Stopped();
    } else if (waiters_.size() >= limits::kMaxPendingProposals ||
               waiting_cost_ > CostOfBytes(limits::kMaxPendingProposalBytes)) {
      refusal = errors::TooManyRequests();
    } else {
      waiters_.push_back({cost, loop_->Now(), std::move(done)});
      waiting_cost_ += cost;
      if (!polling_.exchange(true)) PostPoll(kShortestPoll);
      return;
    }
  }
  done(std::move(refusal));
}

void SpaceGate::Poll() {
  while (ResumeFirst()) continue;
  const MutexLock lock(&mutex_);
  polling_ = !waiters_.empty();
  if (polling_) PostPoll(kPollInterval);
}

void SpaceGate::PostPoll(Duration longest) {
  const Duration delay = delay_();
  const bool paced = delay > Duration::zero();
  if (!paced) measure_();
  Post([this] { Poll(); },
       paced ? std::clamp(delay, kShortestPoll, longest) : longest);
}

bool SpaceGate::ResumeFirst() {
  MutexLock lock(&mutex_);
  if (waiters_.empty()) return false;
  Status refusal = Check();
  const Duration waited = loop_->Now() - waiters_.front().since;
  if (refusal.ok() && waited < kLongestPacing && delay_() > Duration::zero())
    return false;
  std::optional<SpaceClaim> claim;
  if (refusal.ok()) claim = Claim(waiters_.front().cost);
  if (refusal.ok() && !claim) {
    if (waited < kLongestWait) return false;
    refusal = ResourceExhaustedError(
        "etcdserver: no space left for more writes yet: a disk is nearly full; "
        "try again, and free space");
  }
  const Waiter waiter = std::move(waiters_.front());
  waiters_.pop_front();
  waiting_cost_ -= waiter.cost;
  lock.Unlock();
  if (claim) {
    waiter.done(*std::move(claim));
  } else {
    waiter.done(std::move(refusal));
  }
  return true;
}

void SpaceGate::SetLocal(const Local& local) {
  limit_ = local.limit;
  full_ = local.full;
}

void SpaceGate::SetCluster(std::optional<int64_t> budget, bool full) {
  cluster_limit_ = budget ? claimed_ + *budget : kNoLimit;
  cluster_full_ = full;
}

void SpaceGate::SetStall(Stall stall, bool stalled) {
  if (stalled) {
    stalls_ |= static_cast<int>(stall);
  } else {
    stalls_ &= ~static_cast<int>(stall);
  }
}

void SpaceGate::Post(std::function<void()> task, Duration delay) {
  loop_->After(delay, [weak = weak_from_this(), task = std::move(task)] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    const MutexLock lock(&self->task_mutex_);
    if (!self->stopped_) task();
  });
}

void SpaceGate::Stop() {
  std::deque<Waiter> waiters;
  {
    const MutexLock task(&task_mutex_);
    const MutexLock lock(&mutex_);
    stopped_ = true;
    waiters.swap(waiters_);
  }
  for (const Waiter& waiter : waiters) waiter.done(errors::Stopped());
}

}  // namespace strata::node
