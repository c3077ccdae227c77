#ifndef STRATA_SERVER_STATE_COMPACTION_WAITERS_H_
#define STRATA_SERVER_STATE_COMPACTION_WAITERS_H_

#include <functional>
#include <map>

#include "base/mutex.h"
#include "base/types.h"

namespace strata::server {

// The callers that wait for a compaction to free its space. Thread-safe.
class CompactionWaiters {
 public:
  // Calls `done` once a compaction at or above `revision` has finished:
  // immediately, on the caller's thread, if one has.
  void Wait(Revision revision, std::function<void()> done);
  void Finished(Revision revision);

 private:
  Mutex mutex_;
  // Below 0, which can be compacted too.
  Revision finished_ GUARDED_BY(mutex_) = Revision(-1);
  std::multimap<Revision, std::function<void()>> waiting_ GUARDED_BY(mutex_);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_STATE_COMPACTION_WAITERS_H_
