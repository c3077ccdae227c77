#include "bench/cluster/failover.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "bench/cluster/messages.h"

namespace strata::bench {
namespace {

constexpr Duration kPutInterval = std::chrono::milliseconds(20);

// Thread-safe.
class Outage {
 public:
  void Begin() {
    const MutexLock lock(&mutex_);
    began_ = last_success_ = Clock::now();
  }

  void AddSuccess(Clock::time_point sent) {
    const MutexLock lock(&mutex_);
    if (!began_.has_value()) return;
    const Clock::time_point now = Clock::now();
    longest_ = std::max<Duration>(longest_, now - last_success_);
    last_success_ = now;
    // The dying leader may still have served a put that was sent just after the
    // start.
    if (sent > *began_ + kPutInterval) ended_ = true;
  }

  bool ended() const { return ended_; }
  // An outage that still lasts counts too.
  Duration Longest() {
    const MutexLock lock(&mutex_);
    return std::max<Duration>(longest_, Clock::now() - last_success_);
  }

 private:
  Mutex mutex_;
  std::optional<Clock::time_point> began_ GUARDED_BY(mutex_);
  Clock::time_point last_success_ GUARDED_BY(mutex_);
  Duration longest_ GUARDED_BY(mutex_) = {};
  std::atomic<bool> ended_ = false;
};

// Returns after `limit`, or earlier once `done` is true.
Status WaitAtMost(Duration limit, const Monitor& monitor,
                  const std::function<bool()>& done = nullptr) {
  const Clock::time_point deadline = Clock::now() + limit;
  while (Clock::now() < deadline && !(done && done())) {
    RETURN_IF_ERROR(monitor.CheckInterrupt());
    std::this_thread::sleep_for(kPutInterval);
  }
  return Status::Ok();
}

// Does not wait for responses, since a put to the old leader may never get one.
void SendPuts(const std::string& prefix, const std::stop_token& stop,
              Caller* caller, Outage* outage) {
  uint64_t sent = 0;
  Clock::time_point due = Clock::now();
  const auto begin = [&] {
    const Clock::time_point now = Clock::now();
    if (now < due) return due;
    const std::string key = NumberedKey(prefix, sent++);
    due = now + kPutInterval;
    caller->Call(kPutMethod, EncodePut({.key = key}),
                 [outage, now](const Status& status, std::string_view) {
                   if (status.ok()) outage->AddSuccess(now);
                 });
    return due;
  };
  caller->Run(
      {.begin = begin, .over = [&stop] { return stop.stop_requested(); }});
}

}  // namespace

StatusOr<Measurement> RunFailover(Cluster* cluster) {
  using std::chrono::seconds;
  ASSIGN_OR_RETURN(const size_t leader, cluster->FindLeader());
  Outage outage;
  ASSIGN_OR_RETURN(const auto caller,
                   cluster->NewCaller(/*in_flight=*/1, /*skipped=*/leader));
  const std::jthread sender([&](const std::stop_token& stop) {
    SendPuts(cluster->prefix(), stop, caller.get(), &outage);
  });
  Monitor& monitor = *cluster->monitor();
  monitor.Show("writing");
  RETURN_IF_ERROR(WaitAtMost(seconds(1), monitor));
  ASSIGN_OR_RETURN(const size_t still_leader, cluster->FindLeader());
  if (still_leader != leader)
    return UnavailableError(
        "the leader changed before it was killed; run the command again");
  monitor.Show("killing the leader");
  outage.Begin();
  cluster->servers()->Crash(leader);
  RETURN_IF_ERROR(
      WaitAtMost(seconds(30), monitor, [&] { return outage.ended(); }));
  if (!outage.ended())
    return Status(Code::kDeadlineExceeded,
                  "no put succeeded for 30 s after the leader was killed");
  RETURN_IF_ERROR(WaitAtMost(seconds(2), monitor));
  return Measurement{
      .workload = "failover",
      .metrics = {{"time without writes", "s", Seconds(outage.Longest())}}};
}

}  // namespace strata::bench
