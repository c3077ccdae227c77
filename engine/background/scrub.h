#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/background/worker.h"
#include "engine/scrub.h"

namespace strata::engine {

// Has the backend check its checksums at a steady pace, pass after pass. The
// reading is split into about ten steps a second, so that no step holds up a
// flush. Damage is logged, counted, and passed to `on_damage`.
//
// A crash loses the position: the next start begins a new pass.
class Scrub {
 public:
  // `worker`, `backend` and `logger` outlive it.
  Scrub(Worker* worker, Backend* backend, const ScrubOptions& options,
        Logger* logger, std::function<void(const Status&)> on_damage = nullptr)
      : worker_(worker),
        backend_(backend),
        options_(options),
        logger_(logger),
        on_damage_(std::move(on_damage)) {}

  // Call once. Does nothing if scrubbing is disabled.
  void Start();

  // Any thread.
  ScrubStats stats() const;

 private:
  void Step() REQUIRES(kWork);
  // The time that `bytes` take at the configured rate.
  Duration TimeFor(uint64_t bytes) const;

  Worker* const worker_;
  Backend* const backend_;
  const ScrubOptions options_;
  Logger* const logger_;
  const std::function<void(const Status&)> on_damage_;

  uint64_t pass_faults_ GUARDED_BY(kWork) = 0;  // of this pass
  // Written by work.
  std::atomic<uint64_t> passes_{0};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> faults_{0};
};

}  // namespace strata::engine
