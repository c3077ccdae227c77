#pragma once

#include <memory>

#include "base/loop.h"
#include "base/mutex.h"
#include "engine/watch/watch_hub.h"
#include "library/embedded/watch_reader.h"
#include "node/directory/read_only_store.h"
#include "strata/db.h"

namespace strata::embed::shared {

// The watches of one process: an ordinary hub, on a store that is replaced from
// time to time. Used by one thread at a time; its readers by any.
class ReplicaWatches {
 public:
  using StorePointer = std::shared_ptr<node::ReadOnlyStore>;

  // `feeder` must outlive this object.
  ReplicaWatches(const StorePointer& store, Loop* feeder);
  // The readers, which may outlive it, return Canceled.
  ~ReplicaWatches();

  StatusOr<std::unique_ptr<WatchReader>> Watch(const WatchRequest& request);
  bool empty() const { return hub_->counters().watch_stream_total == 0; }

  // Call when `store` has new changes, or has replaced the last one.
  // REQUIRES: its revision is not lower
  void Show(const StorePointer& store);
  // Until the next Show, readers that have read everything return `error`.
  void Fail(const Status& error);
  // Releases a replaced store that the hub has finished with.
  void Trim();

 private:
  class WatchedStore;

  // Returns whether it was another before.
  bool SetError(const Status& error);

  Loop* const feeder_;
  const std::unique_ptr<WatchedStore> store_;
  const std::unique_ptr<engine::WatchHub> hub_;
  WatchReaders readers_;
  Revision shown_;

  Mutex mutex_;
  Status error_ GUARDED_BY(mutex_);
};

}  // namespace strata::embed::shared
