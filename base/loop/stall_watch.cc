#include "base/loop/stall_watch.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/format.h"
#include "base/host/thread_clock.h"
#include "base/loop/combining_loop.h"

namespace strata {
namespace {

constexpr Duration kRepeatWarning = std::chrono::minutes(1);

int64_t WholeSeconds(Duration duration) {
  return duration / std::chrono::seconds(1);
}

}  // namespace

// The function that Sample posts to a loop records here that it has run, and on
// which thread.
struct StallWatch::Probe {
  std::atomic<bool> has_run = true;
  // The clock of the thread that last ran the function.
  std::atomic<ThreadClock> thread = ThreadClock::kNone;
};

StallWatch::StallWatch(std::vector<Thread> threads, Logger* logger)
    : logger_(logger) {
  for (Thread& thread : threads) {
    if (thread.loop == nullptr) continue;
    watched_.push_back({std::move(thread), std::make_shared<Probe>()});
    Sample(&watched_.back());
  }
}

void StallWatch::Start(Loop* timer) {
  // A loop that is being destroyed runs no timers, so `timer` is still valid.
  timer->After(kInterval, [this, timer] {
    Look();
    Start(timer);
  });
}

void StallWatch::Sample(Watched* watched) {
  Loop* const loop = watched->thread.loop;
  watched->responded = watched->probe->has_run.exchange(false);
  std::optional<Duration> cpu_time;
  if (watched->responded) {
    loop->Post([probe = watched->probe] {
      probe->thread = CurrentThreadClock();
      probe->has_run = true;
    });
  } else if (const auto* shared = dynamic_cast<const CombiningLoop*>(loop)) {
    cpu_time = ReadThreadClock(shared->RunnerClock());
  } else {
    cpu_time = ReadThreadClock(watched->probe->thread);
  }
  watched->used_cpu = cpu_time.has_value() && cpu_time != watched->cpu_time;
  watched->cpu_time = cpu_time;
}

void StallWatch::Look() {
  for (Watched& watched : watched_) Sample(&watched);
  // A CombiningLoop is run by its callers' threads, so no thread runs it while
  // the caller that will do so is busy elsewhere. For example, a caller may
  // wait for a long step of the loop that applies entries, and only then run
  // the log's loop. So a loop without a thread counts as advancing if any
  // watched thread uses CPU time.
  const bool any_busy = std::ranges::any_of(watched_, &Watched::used_cpu);
  std::vector<Duration> idle_before;
  std::string stalled;
  bool stuck = false;
  for (Watched& watched : watched_) {
    idle_before.push_back(watched.idle);
    const bool advances =
        watched.responded || (watched.cpu_time ? watched.used_cpu : any_busy);
    watched.idle = advances ? Duration::zero() : watched.idle + kInterval;
    const Thread& thread = watched.thread;
    if (thread.harm == Harm::kNone || watched.idle < thread.patience) continue;
    stuck = stuck || thread.harm == Harm::kNow;
    stalled += Format("{}{}', which {}, has made no progress for {} s",
                      stalled.empty() ? "the thread '" : "; the thread '",
                      thread.name, thread.job, WholeSeconds(watched.idle));
  }
  {
    const MutexLock lock(&mutex_);
    stalled_ = std::move(stalled);
    stuck_ = stuck;
  }
  // Logging comes after the state for Check is updated, because the program's
  // logger may itself be what blocks.
  for (size_t i = 0; i < watched_.size(); ++i) {
    Report(watched_[i], idle_before[i]);
  }
}

void StallWatch::Report(const Watched& watched, Duration idle_before) const {
  const Thread& thread = watched.thread;
  if (watched.idle >= thread.patience) {
    if ((watched.idle - thread.patience) % kRepeatWarning >= kInterval) return;
    logger_->Warn("a thread makes no progress; check the disk that it uses",
                  {{"thread", thread.name},
                   {"job", thread.job},
                   {"seconds", WholeSeconds(watched.idle)}});
  } else if (idle_before >= thread.patience) {
    logger_->Info(
        "a thread makes progress again",
        {{"thread", thread.name}, {"seconds", WholeSeconds(idle_before)}});
  }
}

Status StallWatch::Check() const {
  const MutexLock lock(&mutex_);
  return stalled_.empty() ? Status::Ok() : UnavailableError(stalled_);
}

}  // namespace strata
