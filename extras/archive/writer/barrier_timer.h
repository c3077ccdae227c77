#pragma once

#include <atomic>
#include <optional>

#include "base/loop.h"
#include "extras/archive/writer/commit_clock.h"
#include "extras/archive/writer/source.h"

namespace strata::archive {

// Runs a read barrier four times a second, and reports each to a CommitClock.
// It must outlive the source's callbacks.
class BarrierTimer {
 public:
  // Nothing may block `loop`. The pointers must outlive this object.
  BarrierTimer(Source* source, CommitClock* clock, Loop* loop);

  // Bound to `loop`. The source is not called afterwards, except by barriers in
  // flight.
  void Stop();

 private:
  bool ConfirmIfAlone();
  void Tick();

  Source* const source_;
  CommitClock* const clock_;
  Loop* const loop_;
  std::optional<Loop::TimerId> timer_;
  std::atomic<int> in_flight_ = 0;
};

}  // namespace strata::archive
