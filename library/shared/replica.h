#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "library/embedded/read_only_watch.h"
#include "library/shared/feed.h"
#include "library/shared/replica_watches.h"
#include "node/directory/read_only_store.h"

namespace strata::embed::shared {

// What one process reads: a state of the store's files, kept current from the
// feed. It is opened by the first read. Never waits for the writer.
// Thread-safe.
class Replica {
 public:
  Replica(node::ReadOnlyOptions options, Feed* feed);
  // REQUIRES: current()->Latest() is not called any more
  ~Replica();

  // Its Latest() has all entries that were published before that call.
  const std::shared_ptr<CurrentStore>& current() const { return current_; }
  // A separate store with those entries and with the leases, to which no more
  // are applied.
  StatusOr<CurrentStore::Pointer> Freeze() const;
  // The watch is fed in the background, and may outlive this object.
  StatusOr<std::unique_ptr<WatchReader>> Watch(const WatchRequest& request);

 private:
  struct Copy {
    std::shared_ptr<node::ReadOnlyStore> store = nullptr;
    Feed::End end = {};         // of what it has
    uint32_t reader_waits = 0;  // when it was opened
    uint64_t first_position = 0;
    Time opened = {};
    Duration lifetime = {};  // if the database changes
  };

  StatusOr<CurrentStore::Pointer> Latest();
  StatusOr<Copy> OpenCopy() const;
  // False if the entry is no longer in the feed.
  bool ReadFeed(uint64_t* position, node::AppliedEntry* applied) const;
  std::optional<std::vector<node::AppliedEntry>> ReadFeedFrom(
      LogIndex first, const Feed::End& end) const;
  // False if `copy` cannot follow the feed any more.
  bool Advance(Copy* copy) const;
  Status CatchUp() REQUIRES(mutex_);
  void Use(Copy copy) REQUIRES(mutex_);

  // These run on loop_.
  void Follow();
  // Returns whether there are watches.
  bool FollowOnce();
  void TrimWatches();
  bool NeedsReplacement();
  void ReplaceIfDue();

  const node::ReadOnlyOptions options_;
  Feed* const feed_;
  const std::shared_ptr<CurrentStore> current_;

  const std::unique_ptr<Loop> watch_feeder_ = NewLazyLoop("strata-watches");

  Mutex mutex_;
  // Null while there is no watch, so that it keeps no store alive.
  std::unique_ptr<ReplicaWatches> watches_ GUARDED_BY(mutex_);
  Copy copy_ GUARDED_BY(mutex_);     // current_ has its store
  std::atomic<uint64_t> count_ = 0;  // copy_.end.count
  std::atomic<bool> was_read_ = false;

  Time last_read_ = {};  // bound to loop_

  std::atomic<bool> stopping_ = false;
  EventCount wake_;
  std::unique_ptr<Loop> loop_ = NewThreadedLoop("strata-replica");
};

}  // namespace strata::embed::shared
