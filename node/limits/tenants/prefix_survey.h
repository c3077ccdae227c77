#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/limits/tenants/history_sample.h"
#include "node/limits/tenants/kept_sample.h"
#include "node/limits/tenants/prefix_scan.h"
#include "node/limits/tenants/usage.h"

namespace strata::node {

// Finds the prefixes with the most keys, live bytes and history, whether they
// have a limit or not. It runs a PrefixScan, a HistorySample and a KeptSample
// in slices on a loop, and concurrent requests share them. Thread-safe.
class PrefixSurvey {
 public:
  // In key order, so the whole store comes first.
  using Result = StatusOr<std::vector<PrefixUsage>>;
  using Done = std::function<void(const Result&)>;

  // Both outlive this object.
  PrefixSurvey(const engine::Store* store, Loop* loop)
      : store_(store), tasks_(loop) {}

  // Calls `done` once, on any thread.
  void Run(Done done);
  // The last result; empty if there is none.
  std::vector<PrefixUsage> last() const;
  // The store is not used after this returns.
  void Stop();

 private:
  void Step();
  Result Merge() const;
  void Finish(const Result& result);

  const engine::Store* const store_;

  mutable Mutex mutex_;
  std::vector<Done> waiting_ GUARDED_BY(mutex_);  // empty: no survey runs
  std::vector<PrefixUsage> last_ GUARDED_BY(mutex_);
  bool stopped_ GUARDED_BY(mutex_) = false;

  // Bound to the loop. Each begins when the one before has finished.
  std::optional<PrefixScan> live_;
  std::optional<HistorySample> history_;
  std::optional<KeptSample> kept_;

  Tasks tasks_;
};

}  // namespace strata::node
