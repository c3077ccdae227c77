#include "raft/shell/heartbeat_keeper.h"

#include <utility>

#include "base/mutex.h"

namespace strata::raft {

class HeartbeatKeeper::Timer : public std::enable_shared_from_this<Timer> {
 public:
  Timer(Options options, const std::atomic<ThreadClock>* busy)
      : options_(std::move(options)), busy_(busy) {}

  void Schedule(Duration delay) {
    options_.loop->After(delay, [self = shared_from_this()] { self->Fire(); });
  }

  void Prepare(std::vector<Message> messages) {
    const MutexLock lock(&mutex_);
    messages_ = std::move(messages);
  }

  bool Tick() {
    const MutexLock lock(&mutex_);
    overdue_at_ = options_.loop->Now() + options_.heartbeat_interval * 5 / 4;
    return std::exchange(sent_, false);
  }

  void Stop() {
    const MutexLock lock(&mutex_);
    busy_ = nullptr;
  }

 private:
  void Fire() {
    const MutexLock lock(&mutex_);
    if (busy_ == nullptr) return;
    const Time now = options_.loop->Now();
    if (now < overdue_at_) return Schedule(overdue_at_ - now);
    if (!messages_.empty() && IsWorking(now)) {
      options_.transport->Send(messages_);
      sent_ = true;
    }
    Schedule(options_.heartbeat_interval);
  }

  bool IsWorking(Time now) REQUIRES(mutex_) {
    const ThreadClock thread = busy_->load(std::memory_order_relaxed);
    if (thread == ThreadClock::kNone) return false;
    const std::optional<Duration> used = options_.cpu_time(thread);
    if (!used.has_value() || used != cpu_time_) progress_at_ = now;
    cpu_time_ = used;
    return now - progress_at_ < options_.election_timeout;
  }

  const Options options_;

  Mutex mutex_;
  const std::atomic<ThreadClock>* busy_ GUARDED_BY(mutex_);  // null: stopped
  std::vector<Message> messages_ GUARDED_BY(mutex_);
  Time overdue_at_ GUARDED_BY(mutex_) = {};
  bool sent_ GUARDED_BY(mutex_) = false;
  // The CPU time of the thread that is applying requests, as last read, and
  // when that value last changed.
  std::optional<Duration> cpu_time_ GUARDED_BY(mutex_);
  Time progress_at_ GUARDED_BY(mutex_) = {};
};

HeartbeatKeeper::HeartbeatKeeper(Options options) {
  if (options.loop == nullptr) return;
  timer_ = std::make_shared<Timer>(std::move(options), &busy_);
  timer_->Schedule(Duration::zero());
}

HeartbeatKeeper::~HeartbeatKeeper() {
  if (timer_ != nullptr) timer_->Stop();
}

void HeartbeatKeeper::Prepare(std::vector<Message> messages) {
  if (timer_ != nullptr) timer_->Prepare(std::move(messages));
}

bool HeartbeatKeeper::Tick() { return timer_ != nullptr && timer_->Tick(); }

}  // namespace strata::raft
