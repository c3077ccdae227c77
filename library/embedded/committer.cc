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
  const auto own = std::make_shared<Waiter>(terms, job);
  bool completes = false;
  {
    const MutexLock lock(&mutex_);
    queue_.push_back(own);
    completes = queue_.size() >= expected_;
    Appoint();
  }
  if (completes || terms.blocks_others) arrived_.Notify();
  // An exception breaks the domain, which the queued callers notice.
  const auto leave = [&own](Committer* self) {
    const MutexLock lock(&self->mutex_);
    std::erase(self->queue_, own);
  };
  while (true) {
    RETURN_IF_ERROR(Follow(own));
    if (own->state == Waiter::State::kDone) return own->status;
    std::unique_ptr<Committer, decltype(leave)> thrown(this, leave);
    FaultDomain::Critical([&] {
      if (loop_->RunIfIdle([&] { Lead(own); })) return;
      bool done = false;
      loop_->RunUntilDone(&done, [&] {
        loop_->Post([&] {
          Lead(own);
          done = true;
        });
      });
    });
    std::ignore = thrown.release();
  }
}

// Returns when the caller leads or is done.
Status Committer::Follow(const std::shared_ptr<Waiter>& own) {
  using State = Waiter::State;
  for (State state = own->state;
       state != State::kLeads && state != State::kDone; state = own->state) {
    if (!own->woken.try_acquire_for(FaultDomain::kPoll))
      RETURN_IF_ERROR(GiveUpIfAsked(own));
  }
  return Status::Ok();
}

// A job that is taken is awaited in any case, as it uses the caller's stack.
Status Committer::GiveUpIfAsked(const std::shared_ptr<Waiter>& own) {
  MutexLock lock(&mutex_);
  const bool broken = FaultDomain::CurrentIsBroken();
  if (own->state != Waiter::State::kQueued || (!broken && Admits(own->terms)))
    return Status::Ok();
  // It leaves the queue meanwhile, because the program's code may write.
  const auto place = std::ranges::find(queue_, own) - queue_.begin();
  queue_.erase(queue_.begin() + place);
  lock.Unlock();
  Status ends = broken ? AbandonedError() : CheckInterrupt();
  lock.Lock();
  if (ends.ok())
    queue_.insert(queue_.begin() + std::min(place, std::ssize(queue_)), own);
  Appoint();
  return ends;
}

std::shared_ptr<Committer::Waiter> Committer::FirstAdmitted() const {
  const auto first = std::ranges::find_if(
      queue_, [this](const auto& each) { return Admits(each->terms); });
  return first == queue_.end() ? nullptr : *first;
}

void Committer::Appoint() {
  if (const auto first = has_leader_ ? nullptr : FirstAdmitted()) {
    has_leader_ = true;
    first->Wake(Waiter::State::kLeads);
  }
  contended_ = has_leader_ || !queue_.empty();
}

void Committer::Lead(const std::shared_ptr<Waiter>& own) {
  const auto fail = [](Committer* self) {
    self->FinishTaken(AbandonedError());
  };
  std::unique_ptr<Committer, decltype(fail)> thrown(this, fail);
  Time began = loop_->Now();
  Status synced;
  if (RunJobs(own)) {
    if (withholds_) {
      began = loop_->Now();
      synced = node_->SyncWithheld();
    }
    last_sync_ = loop_->Now() - began;
    const MutexLock lock(&mutex_);
    withholds_ = false;
    expected_ = taken_.size() + queue_.size();
  }
  thrown.release()->FinishTaken(synced);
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

bool Committer::RunJobs(const std::shared_ptr<Waiter>& own) {
  MutexLock lock(&mutex_);
  const Time began = loop_->Now();
  std::shared_ptr<Waiter> next = Admits(own->terms) ? own : nullptr;
  for (int jobs = 1; next != nullptr; ++jobs) {
    taken_.push_back(next);
    queue_.erase(std::ranges::find(queue_, next));
    next->state = Waiter::State::kTaken;
    const SyncTime sync = SyncTimeOf(next->terms);
    const bool wants_sync = next->terms.sync;
    withholds_ = sync == SyncTime::kLater;
    lock.Unlock();
    const bool returns = next->job(sync) == Next::kReturns;
    if (!returns || sync == SyncTime::kUsual) {
      taken_.pop_back();
      next->Wake(Waiter::State::kDone);
    }
    lock.Lock();
    if (!returns && wants_sync && expected_ == 0) expected_ = 1;
    if (returns && sync != SyncTime::kUsual && expected_ > 0) --expected_;
    withholds_ = sync == SyncTime::kLater && !taken_.empty();
    if (jobs == kJobsPerLeader || sync == SyncTime::kNow) break;
    next = withholds_ ? AwaitNext(began) : FirstAdmitted();
    // A leader whose own job has not waited for a sync waits for no other's.
    if (!withholds_ && next != nullptr && next->terms.sync) break;
  }
  return !taken_.empty();
}

std::shared_ptr<Committer::Waiter> Committer::AwaitNext(Time began) {
  const Duration patience = std::min(last_sync_, kLeaderPatienceMax);
  std::shared_ptr<Waiter> next = FirstAdmitted();
  while (next == nullptr && expected_ > 0 && patience >= kLeaderPatienceMin &&
         loop_->Now() - began < kWaitsPerGroup * patience) {
    if (!arrived_.WaitFor(&mutex_, patience)) expected_ = 0;
    next = FirstAdmitted();
  }
  return next;
}

void Committer::FinishTaken(const Status& status) {
  for (const std::shared_ptr<Waiter>& waiter : taken_) {
    waiter->status = status;
    waiter->Wake(Waiter::State::kDone);
  }
  taken_.clear();
}

Status Committer::AwaitGroup() {
  if (loop_->InLoop()) return Status::Ok();
  return Run({.sync = false, .holder = kAnyHolder, .blocks_others = true},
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
