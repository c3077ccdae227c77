#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "strata/options.h"

namespace strata::embed {

bool HasRetention(const AutoCompactionOptions& keep);
// Whether a view or an iterator keeps the last compaction from freeing space.
bool IsCompactionHeld(const engine::Store& store);

// The quota of an open store, and what the program is told as it fills.
// Thread-safe.
class StoreQuota {
 public:
  // `options` and `store` must outlive this object. `directory` is the store's.
  StoreQuota(const DbOptions* options, const engine::Store* store,
             std::string directory);

  // Negative: there is no limit.
  int64_t bytes() const { return bytes_; }

  // Whether to call WarnOfHistory, when this much of the quota is left.
  bool IsWarningDue(uint64_t left_bytes) const {
    return left_bytes < warn_below_.load(std::memory_order_relaxed);
  }
  // Logs a warning, at most once, if most of the store is history.
  void WarnOfHistory();

  // The hints for a write of `cost` that exceeds `quota_bytes`, and for a full
  // disk: what fills the store, and the remedy.
  std::string ExplainFull(uint64_t quota_bytes, uint64_t cost);
  std::string ExplainFullDisk();

 private:
  struct Usage {
    uint64_t used_bytes = 0;  // as the quota counts them
    uint64_t keys = 0;
    Revision compacted{};
    bool held = false;  // IsCompactionHeld
    // Estimates, in a large store.
    uint64_t data_bytes = 0;
    uint64_t history_bytes = 0;
  };

  // Reads a sample of the store, unless that has hardly changed.
  Usage Measure();
  std::string Explain(const Usage& usage);

  const DbOptions* const options_;
  const engine::Store* const store_;
  const std::string directory_;
  const int64_t bytes_;
  std::atomic<uint64_t> warn_below_ = 0;

  Mutex mutex_;
  std::optional<Usage> last_ GUARDED_BY(mutex_);
};

}  // namespace strata::embed
