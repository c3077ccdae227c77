#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "node/limits/callers/account.h"
#include "node/limits/load/budget.h"

namespace strata::rpc {

// Holds the requests that a CallerAccount has delayed, until its rates allow
// them. Thread-safe.
//
// Each caller has a queue of its own. The request with the earliest deadline
// goes first, so a health check overtakes the work that can wait. A caller may
// hold no more than is left for all, which keeps space for the next caller.
class RateQueue {
 public:
  static constexpr Duration kMaxWait = std::chrono::seconds(30);
  static constexpr uint64_t kMaxRequests = 4096;  // of all callers
  static constexpr uint64_t kMaxBytes = 32 << 20;

  struct Request {
    node::CallerAccount* account = nullptr;
    node::Charge charge = {};
    Duration timeout = Duration::max();        // the client's
    const node::CallBudget* budget = nullptr;  // says if the client has gone
    // Gets the final verdict, or nothing if the client has gone. Called once,
    // on any thread. The pointers above are valid until then.
    std::function<void(const std::optional<node::Verdict>&)> done = nullptr;
  };

  // No timer of `loop` may run after this object is destroyed.
  explicit RateQueue(Loop* loop) : loop_(loop) {}

  // Decides before it returns if the queue is full.
  void Add(Request request);
  // Admits the waiting requests and all later ones, so that a member that stops
  // neither waits for a rate nor fails a call.
  void Release();

  uint64_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  using Line = std::multimap<Time, Request>;  // by the end of the wait
  struct Caller {
    std::array<Line, node::kLanes> lanes;
    uint64_t size = 0;
    uint64_t bytes = 0;
    Time wake_at = Time::max();
  };
  using Callbacks = std::vector<std::function<void()>>;

  bool TryToQueue(Request* request) REQUIRES(mutex_);
  void WakeAfter(Duration delay, const node::CallerAccount* account)
      REQUIRES(mutex_);
  void Wake(const node::CallerAccount* account, Time at);
  // Removes the requests that can be decided, and returns when to try again.
  Duration Advance(Caller* caller, Callbacks* decided) REQUIRES(mutex_);

  Loop* const loop_;
  std::atomic<uint64_t> size_ = 0;  // changed under mutex_

  // Held while callbacks run, so that Release waits for them. Before mutex_.
  Mutex running_;
  Mutex mutex_;
  std::map<const node::CallerAccount*, Caller> callers_ GUARDED_BY(mutex_);
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;
  bool released_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::rpc
