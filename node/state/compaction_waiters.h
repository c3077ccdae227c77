#pragma once

#include <functional>
#include <map>

#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::node {

// The callers that wait for a compaction to free its space. Thread-safe.
class CompactionWaiters {
 public:
  using Done = std::function<void(const Status&)>;

  // Calls `done` once a compaction at or above `revision` has finished:
  // immediately, on the caller's thread, if one has.
  void Wait(Revision revision, Done done);
  void Finished(Revision revision);
  // Fails all waits, now and later.
  void GiveUp(const Status& why);

 private:
  Mutex mutex_;
  // Below 0, which can be compacted too.
  Revision finished_ GUARDED_BY(mutex_) = Revision(-1);
  Status given_up_ GUARDED_BY(mutex_);
  std::multimap<Revision, Done> waiting_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
