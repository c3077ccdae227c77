#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/common/options.h"
#include "node/limits/space/disk_reserve.h"
#include "node/limits/space/space_gate.h"

namespace strata::node {

// Keeps a member from filling its disk so far that it cannot be freed. After
// each flush, and periodically while space is low, it computes
//
//   headroom = free space + reserve file - needed reserve - unflushed data
//
// and lets the gate admit that much new data. The needed reserve covers a
// tombstone for every key, the pages that a compaction and a shrink copy, and a
// few short log segments.
//
//   normal  the log preallocates and keeps its segments; the space that they
//           have yet to grow into is not headroom
//   low     headroom is small: the log is kept short, and the reserve is a file
//   full    there is no headroom, and none can be won by flushing, releasing
//           the log or shrinking the database: the gate refuses new data
//
// Thread-safe. Shared, because tasks on the flusher may outlive its owner.
class DiskSpace : public std::enable_shared_from_this<DiskSpace> {
 public:
  struct Paths {
    std::string member;  // holds the reserve file
    std::string snap;    // files below it may use the reserve
    std::string wal;
  };

  // Changes nothing on the disk. All of `world` outlives this object.
  DiskSpace(const NodeOptions& options, const NodeDeps& world,
            const Paths& paths);

  // The Env for all of the member's files (reserve_env.h).
  Env* env() const { return env_.get(); }
  DiskReserve* reserve() { return &reserve_; }
  SpaceGate* gate() const { return gate_.get(); }

  // Measures for the first time; until then the gate admits everything.
  // `take_snapshot` is called on the node's loop when a raft snapshot would
  // release some of the log. Both arguments are used until Stop().
  void Start(engine::Store* store, std::function<void()> take_snapshot);
  // Measures again. To be called after each flush. May block on the disk.
  void Refresh();
  // Has the flusher measure again soon. Does not block.
  void Wake() { RefreshAfter(Duration::zero(), &DiskSpace::wake_posted_); }
  // Stops the gate too. Blocks while a measurement is running.
  void Stop();

  // The headroom in bytes, counting the log's preallocated segment; nullopt if
  // it is so large that other members need not know.
  std::optional<int64_t> ScarceHeadroom() const;
  // The size of the database; nullopt before Start(). Not after Stop().
  std::optional<int64_t> DatabaseBytes() const;

 private:
  // Constant, derived from the options.
  struct Sizes {
    int64_t segment = 0;
    int64_t unit = 0;  // the thresholds are multiples of it
    // The bytes that the backend may have to copy before it frees anything:
    // these, and this many of the largest request.
    int64_t copied = 0;
    int64_t copied_requests = 0;
    int64_t copies = 0;  // but no more than this many times its live data
    int64_t least_request = 0;  // the bounds of that request's assumed size
    int64_t most_request = 0;
    bool log_releases = false;
    bool log_elsewhere = false;  // --wal-dir is set
    bool may_shrink = false;
  };
  // The result of the last sample of keys.
  struct KeySample {
    uint64_t keys = 0;  // in the store at that time
    int64_t mean_bytes = 0;
  };

  static Sizes SizesOf(const NodeOptions& options);
  void RefreshAfter(Duration delay, std::atomic<bool> DiskSpace::* posted);
  int64_t NeededReserve(int64_t backlog) REQUIRES(mutex_);
  int64_t TombstoneBytes() REQUIRES(mutex_);
  int64_t Measure() REQUIRES(mutex_);
  int64_t MeasureLow(int64_t needed, int64_t backlog) REQUIRES(mutex_);
  bool ReleaseLog(int64_t headroom) REQUIRES(mutex_);
  bool Shrink() REQUIRES(mutex_);
  bool IsFull(int64_t headroom, bool may_improve) REQUIRES(mutex_);

  const Sizes sizes_;
  Loop* const flusher_;
  Logger* const logger_;
  DiskReserve reserve_;
  const std::unique_ptr<Env> env_;
  const std::shared_ptr<SpaceGate> gate_;

  std::atomic<engine::Store*> store_{
      nullptr};  // null before Start and after Stop
  std::atomic<bool> wake_posted_{false};
  std::atomic<bool> timer_posted_{false};
  std::atomic<bool> shrinking_{false};

  Mutex mutex_;
  std::function<void()> take_snapshot_ GUARDED_BY(mutex_);
  // When the log was last released, and SpaceGate::released() at that time.
  std::optional<Time> log_released_at_ GUARDED_BY(mutex_);
  int64_t log_released_bytes_ GUARDED_BY(mutex_) = 0;
  KeySample sample_ GUARDED_BY(mutex_);
  // The least free space in the database file since the last shrink began.
  int64_t unshrinkable_ GUARDED_BY(mutex_) = 0;
  std::optional<Time> exhausted_since_ GUARDED_BY(mutex_);  // no headroom
  std::optional<Time> ample_since_ GUARDED_BY(mutex_);      // see MeasureLow
};

}  // namespace strata::node
