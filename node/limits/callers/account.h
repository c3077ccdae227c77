#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/mutex.h"
#include "node/limits/callers/caller.h"
#include "node/limits/callers/rates.h"

namespace strata::node {

// Reads and writes wait in different queues, so either can be overloaded alone.
enum class Queue { kReads, kWrites };

// What one request asks of its caller's account.
struct Charge {
  uint64_t bytes = 0;
  Lane lane = Lane::kGet;
  bool grants_lease = false;
  // No rate applies to it: a client resumes all its watches together, and takes
  // a refusal as final.
  bool adds_watcher = false;
  bool exempt = false;  // from the caller's limits
  // It relieves the member, or keeps a lease alive. A caller may have a few in
  // flight, whatever its load.
  bool vital = false;

  // The request takes `weight` of `queue` until it ends; 0: it waits in none.
  Queue queue = Queue::kReads;
  uint64_t weight = 0;
  // The caller is refused if it already has this much weight in that queue, or
  // has lately sent more than `max_recent_bytes`.
  uint64_t max_weight = UINT64_MAX;
  uint64_t max_recent_bytes = UINT64_MAX;
};

struct Verdict {
  // What the request exceeds: "overload" or a field of CallerLimits. Static.
  std::string_view exceeds = {};
  bool refused = false;
  // The request is undecided. Try it again after this long.
  std::optional<Duration> delay = {};
  // A client that retries must not flood the logs. These say whether the excess
  // is due in the audit log, how many were left out of it before, and whether
  // it is due in the server's log.
  bool audit = false;
  uint64_t suppressed = 0;
  bool warn = false;
};

inline constexpr std::string_view kOverload = "overload";

// One caller's usage and limits. Thread-safe. A request of a caller without
// limits takes no lock.
class CallerAccount {
 public:
  // Rates cover this many calls of Sample.
  static constexpr size_t kSamples = 10;
  static constexpr uint64_t kVitalCalls = 256;
  static constexpr uint64_t kAuditedPerSecond = 100;

  CallerAccount(std::string name, Time now);

  const std::string& name() const { return name_; }

  // Counts the request, and decides on it. Once it is admitted, End must
  // follow with the same charge; a watcher stays until AddWatchers removes it.
  Verdict Begin(const Charge& charge, Time now);
  void End(const Charge& charge, Duration took);
  // A delayed request delays all later ones, until Retry has decided on it or
  // Withdraw is called. The `last` try refuses instead of delaying.
  Verdict Retry(const Charge& charge, bool last, Time now);
  void Withdraw();
  // Counts a response, or a part of one, toward the rate of bytes read.
  void AddRead(const Charge& charge, uint64_t bytes, Time now);
  void AddReceived(uint64_t bytes) {
    received_bytes_.fetch_add(bytes, kRelaxed);
  }
  void AddSent(uint64_t bytes) { sent_bytes_.fetch_add(bytes, kRelaxed); }
  void AddWatchers(int64_t count) { watchers_.fetch_add(count, kRelaxed); }
  void AddLeases(int64_t count) { leases_.fetch_add(count, kRelaxed); }

  void SetAddress(std::string_view host);
  void SetLimits(const CallerLimits& limits, Time now);
  // Call once a second. Returns whether the caller was active within the last
  // kSamples calls.
  bool Sample(Time now);
  CallerUsage Usage(Time now) const;

 private:
  static constexpr std::memory_order kRelaxed = std::memory_order_relaxed;

  // The totals at one time.
  struct Totals {
    Time at = {};
    uint64_t requests = 0;
    uint64_t received_bytes = 0;
    uint64_t written_bytes = 0;
    uint64_t sent_bytes = 0;
    int64_t nanoseconds = 0;
  };

  Totals ReadTotals(Time now) const;
  bool IsTooHeavy(const Charge& charge) const;
  Verdict Decide(const Charge& charge, bool may_delay, Time now)
      REQUIRES(mutex_);
  Verdict Exceed(std::string_view what, bool refuse, Time now) REQUIRES(mutex_);
  void Hold(const Charge& charge);

  const std::string name_;

  std::atomic<uint64_t> requests_ = 0;
  std::atomic<uint64_t> received_bytes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> sent_bytes_ = 0;
  std::atomic<int64_t> nanoseconds_ = 0;
  std::array<std::atomic<uint64_t>, 2> weights_ = {};  // by Queue
  std::atomic<uint64_t> vital_calls_ = 0;
  std::atomic<int64_t> watchers_ = 0;
  std::atomic<int64_t> leases_ = 0;
  std::atomic<int64_t> grants_ = 0;  // of leases, in flight
  std::atomic<uint64_t> lists_ = 0;  // in flight
  std::atomic<bool> limited_ = false;
  std::atomic<uint64_t> received_before_ = 0;  // at the oldest sample

  mutable Mutex mutex_;
  std::string address_ GUARDED_BY(mutex_);
  CallerLimits limits_ GUARDED_BY(mutex_);
  CallerRates rates_ GUARDED_BY(mutex_);
  uint64_t waiting_ GUARDED_BY(mutex_) = 0;  // delayed, and undecided
  uint64_t refused_ GUARDED_BY(mutex_) = 0;
  uint64_t over_limit_ GUARDED_BY(mutex_) = 0;
  uint64_t delayed_ GUARDED_BY(mutex_) = 0;
  Time next_warning_ GUARDED_BY(mutex_) = Time::min();
  Time next_delay_warning_ GUARDED_BY(mutex_) = Time::min();
  Time audited_until_ GUARDED_BY(mutex_) = Time::min();
  uint64_t audited_ GUARDED_BY(mutex_) = 0;  // in the second before that
  uint64_t suppressed_ GUARDED_BY(mutex_) = 0;
  std::array<Totals, kSamples> samples_ GUARDED_BY(mutex_);  // a ring
  size_t oldest_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::node
