#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "engine/watch/watch_hub.h"
#include "strata/db.h"

namespace strata::embed {

// The result shares the event's memory. With `prev_kv`, REQUIRES: ReadPrev
StatusOr<WatchedChange> ToChange(
    std::shared_ptr<const engine::WatchEvent> event, bool prev_kv);

// Creates the readers of an embedded store (Db::Watch), and detaches them from
// it when it is closed. A reader may outlive this object. Thread-safe.
class WatchReaders {
 public:
  // A reader that has nothing to return calls `check`, and returns its error.
  // `hub`, `clock` and what `check` uses must exist until Close has returned.
  // REQUIRES: not closed
  StatusOr<std::unique_ptr<WatchReader>> New(engine::WatchHub* hub,
                                             const Loop* clock,
                                             const WatchRequest& request,
                                             std::function<Status()> check);
  // Destroys the readers' streams. Their Next, waiting or not, is Canceled.
  void Close();

 private:
  class Link;
  class Reader;

  Mutex mutex_;
  std::vector<std::weak_ptr<Link>> links_ GUARDED_BY(mutex_);
  // Expired links are removed when there are this many.
  size_t prune_at_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::embed
