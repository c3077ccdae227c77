#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <span>
#include <string_view>

#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "base/posix/timer_descriptor.h"
#include "library/c/handles.h"

namespace strata::c {

// The object behind a strata_poller: a queue of the tags of watches that may be
// readable. Thread-safe.
class Poller : public Object, public std::enable_shared_from_this<Poller> {
 public:
  using Handle = strata_poller;
  static constexpr std::string_view kType = "strata_poller";

  // Returns a function that reports `tag`. It allocates nothing, because it
  // runs on a store's thread.
  std::function<void()> Reporter(uint64_t tag);
  // Reports `tag` after a short pause, for a watch that cannot notify.
  void ReportSoon(uint64_t tag);
  // Returns the number of tags stored, or Canceled once the poller is freed.
  StatusOr<size_t> Wait(Duration timeout, std::span<uint64_t> tags);
  // Readable while Wait would return a tag. Created by the first call.
  StatusOr<int> Descriptor();
  void OnFree() override;

 private:
  // Wakes the waiting threads, and updates the descriptor.
  void Changed() REQUIRES(mutex_);
  void SetDescriptor() REQUIRES(mutex_);

  const std::unique_ptr<Loop> clock_ = NewLazyLoop("strata-clock");
  Mutex mutex_;
  CondVar changed_;
  std::list<uint64_t> ready_ GUARDED_BY(mutex_);
  std::list<uint64_t> delayed_ GUARDED_BY(mutex_);
  Time delayed_until_ GUARDED_BY(mutex_) = {};
  // A timer, because delayed tags must make it readable too.
  std::unique_ptr<TimerDescriptor> descriptor_ GUARDED_BY(mutex_);
  bool freed_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::c
