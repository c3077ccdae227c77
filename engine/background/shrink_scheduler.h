#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/histogram.h"
#include "base/logger.h"
#include "base/long_step.h"
#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/worker.h"
#include "engine/shrink.h"
#include "engine/store_stats.h"

namespace strata::engine {

// Makes the backend's file shorter, a step at a time: on request, or unasked
// when much of it is free. A user's request also purges the erased rows
// (Backend::PurgeStep). Requests share the steps. And it watches the readers of
// old states, which pin what could be freed.
//
// A crash ends a shrinking between two steps, each of which is a commit of the
// backend; the next start begins one only if there is a reason again.
class ShrinkScheduler {
 public:
  using Watch = std::function<bool(const ShrinkProgress&)>;
  using Done = std::function<void(const StatusOr<ShrinkProgress>&)>;

  // All arguments except `options` must outlive this object.
  ShrinkScheduler(Worker* worker, Backend* backend, MemtableFlusher* flusher,
                  const ShrinkOptions& options, Logger* logger);

  // --- any thread ---

  // See Store::Shrink, Store::ReleaseSpace and Store::OldReaders.
  void Shrink(Watch progress, Done done) {
    Add({.progress = std::move(progress),
         .done = std::move(done),
         .needs_purge = true});
  }
  void ReleaseSpace(Done done) { Add({.done = std::move(done)}); }
  std::vector<OldReader> OldReaders(Duration age) const;
  void Count(StoreStats* stats) const;

  // --- work ---

  // Starts a shrink without a request, if the options say it is worthwhile.
  // Call when space may have been freed and no other work is waiting.
  void MaybeBegin() REQUIRES(kWork);
  // Checks which old states are still being read, and logs long-lived readers.
  // Call after each commit.
  void WatchReaders() REQUIRES(kWork);
  // Fails all pending requests, because the store is closed.
  void Close() REQUIRES(kWork);

 private:
  struct Request {
    Watch progress = nullptr;
    Done done = nullptr;
    // Until a purge begins: one that is running may miss the latest erasures.
    bool needs_purge = false;
    Time began = {};
    bool called_off = false;  // used only on the worker's loop
  };
  struct Reader {
    Time since = {};
    Time report_at = {};
    uint64_t pinned_bytes = 0;
  };
  // shared_ptr: a request's callbacks run after it has left the list.
  using Requests = std::vector<std::shared_ptr<Request>>;

  void Add(Request request);
  void Post(Duration delay = Duration::zero()) REQUIRES(mutex_);
  void Step() REQUIRES(kWork);
  // Removes canceled requests; returns whether any work is left.
  bool GoesOn() REQUIRES(kWork);
  // Begins a purge if a request needs one; returns whether one is running.
  bool Purges() REQUIRES(kWork);
  void EndSteps() REQUIRES(kWork);
  void Fail(const Status& status) REQUIRES(kWork);
  void Report(const ShrinkProgress& progress) REQUIRES(kWork);
  void End(const StatusOr<ShrinkProgress>& end) REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  MemtableFlusher* const flusher_;
  const ShrinkOptions options_;
  Logger* const logger_;

  std::optional<Time> moved_at_ GUARDED_BY(kWork);  // when a step was last made
  bool purging_ GUARDED_BY(kWork) = false;
  std::optional<LongStep> shown_ GUARDED_BY(kWork);

  mutable Mutex mutex_;
  bool unasked_ GUARDED_BY(mutex_) = false;  // an automatic shrink is running
  bool posted_ GUARDED_BY(mutex_) = false;
  bool closed_ GUARDED_BY(mutex_) = false;
  Requests requests_ GUARDED_BY(mutex_);
  Time next_unasked_ GUARDED_BY(mutex_) = {};              // not before
  std::map<uint64_t, Reader> readers_ GUARDED_BY(mutex_);  // by their states

  std::atomic<uint64_t> written_bytes_{0};  // written by work
  Histogram durations_;                     // of requests
};

}  // namespace strata::engine
