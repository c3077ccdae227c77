#include "library/embedded/committer.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <tuple>

#include "base/host/fault_domain.h"
#include "base/host/interrupt.h"

namespace strata::embed {
namespace {

using node::SyncTime;

// The leader waits for a caller as long as a sync takes, within these bounds. A
// shorter sync costs less than a sleep.
constexpr Duration kLeaderPatienceMin = std::chrono::microseconds(25);
constexpr Duration kLeaderPatienceMax = std::chrono::milliseconds(2);
// Its waits for one group add up to at most this many of those.
constexpr int kWaitsPerGroup = 8;
constexpr int kJobsPerLeader = 1024;

}  // namespace

Status Committer::Run(const Terms& terms,
                      const std::function<Next(SyncTime)>& job) {
  Waiter own{terms, job};
  {
    MutexLock lock(&mutex_);
    queue_.push_back(&own);
    arrived_.Notify();
    Appoint();
    RETURN_IF_ERROR(Follow(&own, &lock));
  }
  // An exception breaks the domain, which the queued callers notice.
  const auto leave = [this](Waiter* waiter) {
    const MutexLock lock(&mutex_);
    std::erase(queue_, waiter);
  };
  while (own.state == Waiter::State::kLeads) {
    std::unique_ptr<Waiter, decltype(leave)> thrown(&own, leave);
    if (!loop_->RunIfIdle([&] { Lead(&own); })) {
      bool done = false;
      loop_->RunUntilDone(&done, [&] {
        loop_->Post([&] {
          Lead(&own);
          done = true;
        });
      });
    }
    std::ignore = thrown.release();
    MutexLock lock(&mutex_);
    RETURN_IF_ERROR(Follow(&own, &lock));
  }
  return own.status;
}

// Returns when the caller leads or is done. A job that is taken is awaited in
// any case, because it uses the caller's stack.
Status Committer::Follow(Waiter* own,
                         MutexLock* lock) NO_THREAD_SAFETY_ANALYSIS {
  using State = Waiter::State;
  while (own->state == State::kQueued || own->state == State::kTaken) {
    if (own->changed.WaitFor(&mutex_, FaultDomain::kPoll) ||
        own->state != State::kQueued) {
      continue;
    }
    Status ends;
    if (FaultDomain::CurrentIsBroken()) {
      ends = AbandonedError();
    } else if (!Admits(own->terms)) {
      // It leaves the queue meanwhile, because the program's code may write.
      const auto place = std::ranges::find(queue_, own) - queue_.begin();
      queue_.erase(queue_.begin() + place);
      lock->Unlock();
      ends = CheckInterrupt();
      lock->Lock();
      queue_.insert(queue_.begin() + std::min(place, std::ssize(queue_)), own);
    }
    if (!ends.ok()) std::erase(queue_, own);
    Appoint();
    RETURN_IF_ERROR(ends);
  }
  return Status::Ok();
}

Committer::Waiter* Committer::FirstAdmitted() const {
  const auto first = std::ranges::find_if(
      queue_, [this](const Waiter* each) { return Admits(each->terms); });
  return first == queue_.end() ? nullptr : *first;
}

void Committer::Appoint() {
  if (Waiter* const first = has_leader_ ? nullptr : FirstAdmitted()) {
    has_leader_ = true;
    first->state = Waiter::State::kLeads;
    first->changed.Notify();
  }
  contended_ = has_leader_ || !queue_.empty();
}

void Committer::Lead(Waiter* own) {
  const auto fail = [](Committer* self) {
    const MutexLock lock(&self->mutex_);
    self->FinishTaken(AbandonedError());
  };
  std::unique_ptr<Committer, decltype(fail)> thrown(this, fail);
  RunGroup(own);
  std::ignore = thrown.release();
  const MutexLock lock(&mutex_);
  // A hold has begun since it was appointed.
  if (own->state == Waiter::State::kLeads) own->state = Waiter::State::kQueued;
  has_leader_ = false;
  Appoint();
}

SyncTime Committer::SyncTimeOf(const Terms& terms) const {
  if (withholds_) return SyncTime::kLater;
  if (!terms.sync) return SyncTime::kUsual;
  const bool alone = !terms.several && queue_.empty() && expected_ <= 1;
  return alone ? SyncTime::kNow : SyncTime::kLater;
}

void Committer::RunGroup(Waiter* own) {
  MutexLock lock(&mutex_);
  const Time began = loop_->Now();
  bool syncs = false;
  Waiter* next = Admits(own->terms) ? own : nullptr;
  for (int jobs = 1; next != nullptr; ++jobs) {
    taken_.push_back(next);
    queue_.erase(std::ranges::find(queue_, next));
    next->state = Waiter::State::kTaken;
    const SyncTime sync = SyncTimeOf(next->terms);
    withholds_ = sync == SyncTime::kLater;
    lock.Unlock();
    const bool returns = next->job(sync) == Next::kReturns;
    lock.Lock();
    if (!returns || sync == SyncTime::kUsual) {
      if (!returns && next->terms.sync && expected_ == 0) expected_ = 1;
      taken_.pop_back();
      next->state = Waiter::State::kDone;
      next->changed.Notify();
    } else {
      if (expected_ > 0) --expected_;
      syncs = true;
    }
    withholds_ = syncs && sync == SyncTime::kLater;
    if (jobs == kJobsPerLeader || sync == SyncTime::kNow) break;
    next = withholds_ ? AwaitNext(began) : FirstAdmitted();
    // A leader whose own job has not waited for a sync waits for no other's.
    if (!withholds_ && next != nullptr && next->terms.sync) break;
  }
  if (!syncs) return;
  Status synced;
  Time sync_began = began;
  if (withholds_) {
    lock.Unlock();
    sync_began = loop_->Now();
    synced = node_->SyncWithheld();
    lock.Lock();
    withholds_ = false;
  }
  last_sync_ = loop_->Now() - sync_began;
  expected_ = taken_.size() + queue_.size();
  FinishTaken(synced);
}

Committer::Waiter* Committer::AwaitNext(Time began) {
  const Duration patience = std::min(last_sync_, kLeaderPatienceMax);
  Waiter* next = FirstAdmitted();
  while (next == nullptr && expected_ > 0 && patience >= kLeaderPatienceMin &&
         loop_->Now() - began < kWaitsPerGroup * patience &&
         arrived_.WaitFor(&mutex_, patience)) {
    next = FirstAdmitted();
  }
  return next;
}

void Committer::FinishTaken(const Status& status) {
  for (Waiter* const waiter : taken_) {
    waiter->status = status;
    waiter->state = Waiter::State::kDone;
    waiter->changed.Notify();
  }
  taken_.clear();
}

Status Committer::AwaitGroup() {
  if (loop_->InLoop()) return Status::Ok();
  return Run({.sync = false, .holder = kAnyHolder},
             [](SyncTime) { return Next::kReturns; });
}

bool Committer::Hold(uint64_t holder) {
  const MutexLock lock(&mutex_);
  if (closed_ || !node_->HoldWrites()) return false;
  holder_ = holder;
  return true;
}

void Committer::Release(uint64_t holder) {
  if (holder == 0 || holder != holder_) return;
  node_->ReleaseWrites();
  const MutexLock lock(&mutex_);
  holder_ = 0;
  Appoint();
}

void Committer::Close() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  if (holder_ == 0) return;
  Run({.sync = false, .holder = kAnyHolder}, [this](SyncTime) {
    Release(holder_);
    return Next::kReturns;
  }).IgnoreError();
}

}  // namespace strata::embed
