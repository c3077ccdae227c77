#include "node/state/lessor.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

// The number of leases examined per step of the loop.
constexpr size_t kStepLeases = 1000;
// Delay before a refused revocation (too many requests) is retried.
constexpr Duration kRetry = std::chrono::seconds(1);

// The leases' clock stops when the lessor's timer is kTimerTolerance late, or a
// renewal has waited kRenewalTolerance for its quorum.
constexpr Duration kTimerTolerance = std::chrono::milliseconds(250);
constexpr Duration kRenewalTolerance = std::chrono::milliseconds(500);
// The lessor notices that the process was paused only when a timer is late. So
// the timer is set to 1/kSteps of the time until the next work, but to no less
// than kShortestStep.
constexpr Duration kShortestStep = std::chrono::milliseconds(250);
constexpr int kSteps = 8;
constexpr int64_t kSecondsForRetry = 2;

// The most leases in one checkpoint entry, as in etcd.
constexpr size_t kCheckpointLeases = 1000;
// Delay before a failed checkpoint is retried.
constexpr Duration kCheckpointRetry = std::chrono::seconds(1);

}  // namespace

Lessor::Lessor(Loop* loop, Revoke revoke, Checkpoint checkpoint,
               int64_t least_seconds)
    : loop_(loop),
      revoke_(std::move(revoke)),
      checkpoint_(std::move(checkpoint)),
      least_seconds_(least_seconds),
      tasks_(loop),
      wheel_(loop->Now()) {}

Lessor::~Lessor() { Stop(); }

void Lessor::Stop() { tasks_.Stop(); }

Time Lessor::ClockAt(Time real) const {
  Time time = real - paused_;
  if (work_at_) time = std::min(time, *work_at_ + kTimerTolerance);
  if (!waits_.empty())
    time = std::min(time, waits_.front() + kRenewalTolerance);
  return time;
}

Time Lessor::SettleClock() {
  const Time real = loop_->Now();
  const Time now = ClockAt(real);
  paused_ = real - now;
  return now;
}

void Lessor::Promote(const std::vector<engine::LeaseRecord>& leases,
                     Duration extend) {
  const MutexLock lock(&mutex_);
  leading_ = true;
  for (const engine::LeaseRecord& lease : leases) Start(lease, extend);
  ScheduleWork();
}

void Lessor::Demote() {
  std::vector<std::function<void(StatusOr<int64_t>)>> waiting;
  {
    const MutexLock lock(&mutex_);
    leading_ = false;
    for (auto& [id, lease] : leases_) {
      wheel_.Cancel(&lease);
      std::move(lease.waiting.begin(), lease.waiting.end(),
                std::back_inserter(waiting));
    }
    leases_.clear();
    ended_.clear();
    checkpoints_.clear();
  }
  // The next leader decides whether these leases expire.
  for (const auto& reply : waiting) reply(errors::LeaderChanged());
}

void Lessor::Granted(const engine::LeaseRecord& lease) {
  const MutexLock lock(&mutex_);
  if (!leading_) return;
  Start(lease, Duration::zero());
  ScheduleWork();
}

void Lessor::Start(const engine::LeaseRecord& record, Duration extend) {
  Lease& lease = leases_[record.id];
  lease.id = record.id;
  lease.ttl_seconds = record.ttl_seconds;
  const int64_t left = record.remaining_seconds > 0 ? record.remaining_seconds
                                                    : record.ttl_seconds;
  // The most seconds that can be added without overflowing Time.
  const int64_t most = (Time::max() - Now() - extend) / std::chrono::seconds(1);
  SetDue(&lease, std::chrono::seconds(std::min(left, most - 1)) + extend);
  lease.checkpointed = record.remaining_seconds > 0 || lease.checkpointing;
  SetCheckpoint(&lease, kCheckpointInterval);
}

void Lessor::SetDue(Lease* lease, Duration left) {
  lease->due = Now() + left;
  wheel_.Set(lease, lease->due);
}

void Lessor::Revoked(LeaseId id) {
  std::vector<std::function<void(StatusOr<int64_t>)>> waiting;
  {
    const MutexLock lock(&mutex_);
    const auto at = leases_.find(id);
    if (at == leases_.end()) return;
    wheel_.Cancel(&at->second);
    ClearCheckpoint(&at->second);
    waiting = std::move(at->second.waiting);
    leases_.erase(at);
  }
  for (const auto& reply : waiting) reply(errors::LeaseNotFound());
}

void Lessor::Renew(LeaseId id, std::function<void(StatusOr<int64_t>)> reply) {
  Renew(id, /*cleared=*/false, std::move(reply));
}

void Lessor::Renew(LeaseId id, bool cleared,
                   std::function<void(StatusOr<int64_t>)> reply) {
  int64_t ttl = 0;
  {
    MutexLock lock(&mutex_);
    if (!leading_) {
      lock.Unlock();
      return reply(errors::NotLeader());
    }
    const auto at = leases_.find(id);
    if (at != leases_.end() && at->second.ended) {
      at->second.waiting.push_back(std::move(reply));
      return;
    }
    if (at != leases_.end() && at->second.checkpointed && !cleared &&
        checkpoint_ != nullptr) {
      lock.Unlock();
      return Clear(id, std::move(reply));
    }
    if (at != leases_.end()) {
      ttl = at->second.ttl_seconds;
      ++counts_.renewed;
      Start({.id = id, .ttl_seconds = ttl}, Duration::zero());
      ScheduleWork();
    }
  }
  if (ttl == 0) return reply(errors::LeaseNotFound());
  reply(ttl);
}

void Lessor::BeginWait(LeaseId id) {
  const MutexLock lock(&mutex_);
  const Time now = waits_.emplace_back(Now());
  const auto at = leases_.find(id);
  if (at == leases_.end() || at->second.ended) return;
  // Give the lease enough time to outlast the wait for the quorum, and for the
  // client to retry the renewal if that wait fails.
  const Duration enough = std::chrono::seconds(
      std::min<int64_t>(at->second.ttl_seconds, kSecondsForRetry));
  if (at->second.due - now < enough) SetDue(&at->second, enough);
}

void Lessor::EndWait() {
  const MutexLock lock(&mutex_);
  SettleClock();
  waits_.pop_front();
}

void Lessor::Shorten(LeaseId id, Duration left) {
  const MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at == leases_.end()) return;
  left = std::max(left, Duration::zero());
  if (at->second.due - Now() <= left) return;
  SetDue(&at->second, left);
  ScheduleWork();
}

Lessor::Counts Lessor::counts() const {
  const MutexLock lock(&mutex_);
  return counts_;
}

std::optional<Duration> Lessor::Remaining(LeaseId id) const {
  const MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at == leases_.end()) return std::nullopt;
  const Duration left = at->second.due - Now();
  if (at->second.ended || left < Duration::zero()) return std::nullopt;
  return left;
}

bool Lessor::leading() const {
  const MutexLock lock(&mutex_);
  return leading_;
}

std::vector<LeaseId> Lessor::List() const {
  std::vector<std::pair<Time, LeaseId>> order;
  {
    const MutexLock lock(&mutex_);
    order.reserve(leases_.size());
    for (const auto& [id, lease] : leases_) order.emplace_back(lease.due, id);
  }
  std::sort(order.begin(), order.end());
  std::vector<LeaseId> ids;
  ids.reserve(order.size());
  for (const auto& [due, id] : order) ids.push_back(id);
  return ids;
}

std::optional<Time> Lessor::NextWork() const {
  const std::optional<Time> end = wheel_.NextWork();
  if (checkpoints_.empty() || checkpointing_) return end;
  const Time checkpoint = checkpoints_.begin()->first;
  return end.has_value() ? std::min(*end, checkpoint) : checkpoint;
}

// Sets the timer for the earliest expiry or checkpoint, or for a part of the
// time until then (see kSteps). At most one timer is pending.
void Lessor::ScheduleWork() {
  const std::optional<Time> next = NextWork();
  if (!next.has_value()) return;
  const Time now = Now();
  const Duration left = std::max(*next - now, Duration::zero());
  Duration delay = std::min(left, std::max(left / kSteps, kShortestStep));
  // While a waiting renewal has stopped the leases' clock, the next work comes
  // no closer. A short delay would then make the timer fire in a busy loop.
  if (left > Duration::zero() && !waits_.empty() &&
      now == waits_.front() + kRenewalTolerance) {
    delay = std::max(delay, kShortestStep);
  }
  if (work_at_.has_value() && *work_at_ <= now + delay) return;
  if (work_at_.has_value()) loop_->Cancel(work_timer_);
  work_at_ = now + delay;
  work_timer_ = tasks_.After(delay, [this] { Work(); });
}

void Lessor::Work() {
  {
    const MutexLock lock(&mutex_);
    const Time now = SettleClock();
    // Cancel any pending timer, because another thread may have set a new one
    // while this one was starting.
    loop_->Cancel(work_timer_);
    work_at_.reset();
    std::vector<TimingWheel::Timer*> due;
    wheel_.Advance(now, kStepLeases, &due);
    for (TimingWheel::Timer* timer : due) {
      auto* const lease = static_cast<Lease*>(timer);
      lease->ended = true;
      ended_.push_back(lease->id);
    }
    ScheduleWork();
  }
  StartRevokes();
  StartCheckpoint();
  const MutexLock lock(&mutex_);
  ScheduleWork();
}

void Lessor::StartRevokes() {
  if (std::exchange(starting_, true)) return;  // a synchronous failure
  for (;;) {
    LeaseId id;
    {
      const MutexLock lock(&mutex_);
      if (ended_.empty() || revoking_ >= limits::kMaxPendingRevokes) break;
      id = ended_.front();
      ended_.pop_front();
      // Someone else may have revoked the lease, and even granted it again.
      const auto at = leases_.find(id);
      if (at == leases_.end() || !at->second.ended) continue;
      ++revoking_;
      ++counts_.expired;
    }
    revoke_(id, [this, id](const Status& status) { EndRevoke(id, status); });
  }
  starting_ = false;
}

// A failed revocation is retried, and clients still see the lease as ended. The
// renewals that wait for it get its error, because the retries may never
// succeed, for example after the disk has failed.
void Lessor::EndRevoke(LeaseId id, const Status& status) {
  std::vector<std::function<void(StatusOr<int64_t>)>> waiting;
  {
    const MutexLock lock(&mutex_);
    --revoking_;
    const auto at = leases_.find(id);
    if (!status.ok() && at != leases_.end() && at->second.ended) {
      wheel_.Set(&at->second, Now() + kRetry);
      waiting.swap(at->second.waiting);
    }
    ScheduleWork();
  }
  for (const auto& reply : waiting) reply(status);
  StartRevokes();
}

// Schedules a checkpoint, unless the lease expires within `after`.
void Lessor::SetCheckpoint(Lease* lease, Duration after) {
  if (checkpoint_ == nullptr) return;
  ClearCheckpoint(lease);
  const Time at = Now() + after;
  if (lease->ended || lease->due <= at) return;
  lease->checkpoint_at = at;
  checkpoints_.emplace(at, lease->id);
}

void Lessor::ClearCheckpoint(Lease* lease) {
  if (lease->checkpoint_at == Time()) return;
  checkpoints_.erase({lease->checkpoint_at, lease->id});
  lease->checkpoint_at = Time();
}

void Lessor::Checkpointed(LeaseId id, int64_t remaining_seconds) {
  const MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at == leases_.end()) return;
  at->second.checkpointed = remaining_seconds > 0 || at->second.checkpointing;
  SetCheckpoint(&at->second, kCheckpointInterval);
  ScheduleWork();
}

void Lessor::Clear(LeaseId id, std::function<void(StatusOr<int64_t>)> reply) {
  checkpoint_({{id, 0}},
              [this, id, reply = std::move(reply)](const Status& recorded) {
                if (!recorded.ok()) return reply(recorded);
                Renew(id, /*cleared=*/true, reply);
              });
}

Lessor::LeftOf Lessor::TakeDueCheckpoints() {
  LeftOf due;
  const Time now = Now();
  while (due.size() < kCheckpointLeases && !checkpoints_.empty() &&
         checkpoints_.begin()->first <= now) {
    Lease& lease = leases_.at(checkpoints_.begin()->second);
    ClearCheckpoint(&lease);
    if (lease.ended || lease.due <= now) continue;
    const int64_t left =
        std::chrono::ceil<std::chrono::seconds>(lease.due - now).count();
    if (left < lease.ttl_seconds) {
      due.emplace_back(lease.id, left);
      // Set the mark before the entry is applied: a concurrent renewal must
      // follow that entry in the log.
      lease.checkpointed = lease.checkpointing = true;
    } else {
      SetCheckpoint(&lease, kCheckpointInterval);
    }
  }
  return due;
}

void Lessor::StartCheckpoint() {
  LeftOf due;
  {
    const MutexLock lock(&mutex_);
    if (checkpointing_) return;
    due = TakeDueCheckpoints();
    if (due.empty()) return;
    checkpointing_ = true;
  }
  checkpoint_(
      due, [this, due](const Status& status) { EndCheckpoint(due, status); });
}

// Failed checkpoints are retried. The other leases were rescheduled when the
// entry was applied.
void Lessor::EndCheckpoint(const LeftOf& leases, const Status& status) {
  const MutexLock lock(&mutex_);
  checkpointing_ = false;
  for (const auto& [id, left] : leases) {
    const auto at = leases_.find(id);
    if (at == leases_.end()) continue;
    at->second.checkpointing = false;
    if (status.ok() || at->second.checkpoint_at != Time()) continue;
    SetCheckpoint(&at->second, kCheckpointRetry);
  }
  ScheduleWork();
}

}  // namespace strata::node
