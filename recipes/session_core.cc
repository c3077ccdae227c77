#include "recipes/session_core.h"

#include <algorithm>
#include <utility>

#include "base/lease_term.h"
#include "base/loop/timer_queue.h"

namespace strata {
namespace {

constexpr Duration kPause = std::chrono::milliseconds(50);
constexpr Duration kLaterPause = std::chrono::milliseconds(500);
// The longest single wait; very long timeouts overflow the system's clocks.
constexpr Duration kWaitMax = std::chrono::hours(1);

constexpr int kRetriesPerRenewal = 10;
constexpr Duration kRetryDelayMax = std::chrono::seconds(1);

}  // namespace

bool SessionCore::Enter() {
  MutexLock lock(&mutex_);
  if (!closed_) ++calls_;
  return !closed_;
}

void SessionCore::Leave() {
  MutexLock lock(&mutex_);
  --calls_;
  changed_.NotifyAll();
}

void SessionCore::EndWaits() {
  for (WatchReader* const reader : readers_) reader->Stop();
  changed_.NotifyAll();
}

Time SessionCore::Deadline(Duration timeout) const {
  MutexLock lock(&mutex_);
  if (closed_) return Time();
  if (timeout == Duration::max()) return Time::max();
  return loop_->Now() + BoundedDelay(timeout);
}

Duration SessionCore::Remaining(const Waiter& waiter) const {
  MutexLock lock(&mutex_);
  if (closed_ || waiter.deadline == Time::max()) return Duration();
  return std::max<Duration>(waiter.deadline - loop_->Now(),
                            std::chrono::milliseconds(1));
}

Status SessionCore::Lost() {
  return FailedPreconditionError("the session is lost");
}

Status SessionCore::WhyEnded(const Waiter& waiter) const {
  if (LostNow()) return Lost();
  if (waiter.stopped) return Status(Code::kCanceled, "stopped");
  if (loop_->Now() < waiter.deadline) return Status::Ok();
  return Status(Code::kDeadlineExceeded, "timed out");
}

Status SessionCore::Await(const Waiter& waiter,
                          const std::function<bool()>& done) {
  MutexLock lock(&mutex_);
  while (!done()) {
    RETURN_IF_ERROR(WhyEnded(waiter));
    changed_.WaitFor(
        &mutex_, std::min<Duration>(waiter.deadline - loop_->Now(), kWaitMax));
  }
  return Status::Ok();
}

Status SessionCore::Pause(const Waiter& waiter) {
  const Waiter pause{.deadline = std::min(waiter.deadline, Deadline(kPause))};
  Await(pause, [&] { return waiter.stopped; }).IgnoreError();
  MutexLock lock(&mutex_);
  return WhyEnded(waiter);
}

void SessionCore::Update(const std::function<void()>& change) {
  MutexLock lock(&mutex_);
  change();
  changed_.NotifyAll();
}

void SessionCore::Stop(Waiter* waiter) {
  MutexLock lock(&mutex_);
  waiter->stopped = true;
  if (waiter->reader != nullptr) waiter->reader->Stop();
  changed_.NotifyAll();
}

void SessionCore::Txn(const TxnRequest& request, Duration timeout,
                      Answered<TxnResult> done) {
  if (!Enter()) return done(Lost());
  TxnAtOnce(db_, request, timeout, std::move(done));
  Leave();
}

Status SessionCore::AwaitChange(Waiter* waiter, std::string_view key,
                                Revision seen) {
  if (!Enter()) return Lost();
  // One revision early, for the reason in PlaceMonitor::Watch.
  auto watch = WatchDeletes(key, seen);
  Status ended = watch.status();
  if (watch.ok()) ended = AwaitNext(waiter, watch->get(), seen);
  if (watch.ok()) watch->reset();  // before the store may be closed
  Leave();
  return ended;
}

Status SessionCore::AwaitNext(Waiter* waiter, WatchReader* reader,
                              Revision seen) {
  MutexLock lock(&mutex_);
  Status ended = WhyEnded(*waiter);
  readers_.insert(reader);
  waiter->reader = reader;
  while (ended.ok()) {
    const Duration timeout =
        std::min<Duration>(waiter->deadline - loop_->Now(), kWaitMax);
    lock.Unlock();
    const auto next = reader->Next(timeout);
    lock.Lock();
    // The compacted events may have included the deletion.
    if (next.status().code() == Code::kOutOfRange) break;
    ended = next.ok() ? WhyEnded(*waiter) : next.status();
    if (next.ok() && next->has_value() && !(*next)->changes.empty() &&
        (*next)->changes.back().kv->mod_revision > seen)
      break;
  }
  waiter->reader = nullptr;
  readers_.erase(reader);
  return ended;
}

Status SessionCore::Reserve(const Waiter& waiter, const std::string& name) {
  return Await(waiter, [&] {
    mutex_.AssertHeld();
    return names_.insert(name).second;
  });
}

void SessionCore::Free(const std::string& name) {
  MutexLock lock(&mutex_);
  names_.erase(name);
  changed_.NotifyAll();
}

void SessionCore::TryLater(std::function<void()> function) {
  MutexLock lock(&mutex_);
  if (!closed_) loop_->After(kLaterPause, std::move(function));
}

void SessionCore::RunAfter(Duration delay, std::function<void()> function) {
  Loop::Function run = [weak = weak_from_this(),
                        function = std::move(function)] {
    const std::shared_ptr<SessionCore> self = weak.lock();
    if (self == nullptr || !self->Enter()) return;
    function();
    self->Leave();
  };
  MutexLock lock(&mutex_);
  if (!closed_) loop_->After(delay, std::move(run));
}

StatusOr<std::unique_ptr<WatchReader>> SessionCore::WatchDeletes(
    std::string_view key, Revision from) {
  return WatchAtOnce(db_, {.range = {key, {}}, .start = from, .no_put = true});
}

void SessionCore::Begin(Time sent, int64_t ttl_seconds) {
  MutexLock lock(&mutex_);
  Extend(sent, ttl_seconds);
  RenewAfter(renewal_interval_);
  CheckAtEnd();
}

void SessionCore::Extend(Time sent, int64_t ttl_seconds) {
  const LeaseTerm term(sent, ttl_seconds);
  renewal_interval_ = term.renewal_interval();
  end_ = std::max(end_, term.end());
}

// One timer serves both the next renewal and an earlier retry.
void SessionCore::RenewAfter(Duration delay) {
  loop_->Cancel(renewal_);
  renewal_ =
      loop_->After(delay, [self = shared_from_this()] { self->Renew(); });
}

void SessionCore::Renew() {
  {
    MutexLock lock(&mutex_);
    if (LostNow()) return;
    ++calls_;
    // Schedule the next renewal now, because this one may hang.
    RenewAfter(renewal_interval_);
  }
  KeepLeaseAliveAtOnce(db_, lease_,
                       [self = shared_from_this(), sent = loop_->Now()](
                           const StatusOr<int64_t>& ttl_seconds) {
                         self->Renewed(sent, ttl_seconds);
                       });
  Leave();
}

void SessionCore::Renewed(Time sent, const StatusOr<int64_t>& ttl_seconds) {
  const bool gone = ttl_seconds.ok()
                        ? *ttl_seconds <= 0  // as etcd reports it
                        : ttl_seconds.status().code() == Code::kNotFound;
  if (gone) return LeaseIsGone();
  MutexLock lock(&mutex_);
  // Once a lease is reported as lost, it stays lost.
  if (LostNow()) return;
  if (ttl_seconds.ok()) return Extend(sent, *ttl_seconds);
  RenewAfter(std::min<Duration>(renewal_interval_ / kRetriesPerRenewal,
                                kRetryDelayMax));
}

void SessionCore::CheckAtEnd() {
  check_ = loop_->After(end_ - loop_->Now(),
                        [self = shared_from_this()] { self->Check(); });
}

void SessionCore::Check() {
  {
    MutexLock lock(&mutex_);
    if (loss_reported_ || closed_) return;
    if (!LostNow()) return CheckAtEnd();
    loss_reported_ = true;
    in_on_lost_ = true;
    EndWaits();
  }
  if (on_lost_ != nullptr) on_lost_();
  MutexLock lock(&mutex_);
  in_on_lost_ = false;
  changed_.NotifyAll();
}

void SessionCore::LeaseIsGone() {
  MutexLock lock(&mutex_);
  if (gone_ || closed_) return;
  gone_ = true;
  loop_->Post([self = shared_from_this()] { self->Check(); });
}

void SessionCore::Close() {
  MutexLock lock(&mutex_);
  if (!closed_) {
    closed_ = true;
    loop_->Cancel(renewal_);
    loop_->Cancel(check_);
    EndWaits();
  }
  const auto busy = [this] {
    mutex_.AssertHeld();
    return calls_ > 0 || (in_on_lost_ && !loop_->InLoop());
  };
  while (busy()) changed_.Wait(&mutex_);
}

bool SessionCore::LostNow() const {
  return closed_ || gone_ || loss_reported_ || loop_->Now() >= end_;
}

bool SessionCore::lost() const {
  MutexLock lock(&mutex_);
  return LostNow();
}

Duration SessionCore::left() const {
  MutexLock lock(&mutex_);
  return LostNow() ? Duration() : end_ - loop_->Now();
}

}  // namespace strata
