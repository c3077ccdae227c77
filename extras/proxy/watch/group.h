#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_set>

#include "extras/proxy/watch/batch.h"
#include "extras/proxy/watch/watcher.h"

namespace strata::proxy {

// The clients' watchers that share one upstream watcher. Batches are buffered,
// up to a limit, until all have read them. A watcher that falls further behind
// must rejoin at its next revision. Used by one thread.
class Group {
 public:
  // `kept_bytes` sums the buffers of all groups, and outlives this object.
  Group(WatchedRange range, int64_t start, uint64_t* kept_bytes)
      : range_(std::move(range)), next_(start), kept_bytes_(kept_bytes) {}
  ~Group();  // REQUIRES: no watcher is in it

  // The ID of the upstream watch.
  uint64_t id() const { return id_; }
  void set_id(uint64_t id) { id_ = id; }
  const WatchedRange& range() const { return range_; }
  // The first revision that has not been received.
  int64_t next() const { return next_; }
  size_t size() const { return watchers_.size(); }
  const std::unordered_set<Watcher*>& watchers() const { return watchers_; }

  // Records that the member created the upstream watcher at `revision`.
  void SetCreated(int64_t revision) {
    created_ = true;
    began_at_ = revision;
  }
  void SetUncreated() { created_ = false; }
  bool created() const { return created_; }
  // Whether the upstream watcher has caught up with the history.
  bool current() const { return created_ && next_ > began_at_; }
  void SetCurrent() { began_at_ = 0; }
  // Whether the last batch has been appended.
  bool ended() const { return ended_; }

  // REQUIRES: next() <= watcher->next, and not ended()
  void Add(Watcher* watcher);
  void Remove(Watcher* watcher);

  // Buffers the batch, and notifies the watchers' owners.
  void Append(std::shared_ptr<const Batch> batch);

  // Returns the watcher's next batch, or null.
  std::shared_ptr<const Batch> Read(const Watcher& watcher) const;
  // Advances the watcher past that batch, which may free it.
  void Pass(Watcher* watcher);
  // Whether the watcher's next batch has been evicted.
  bool HasLost(const Watcher& watcher) const {
    return watcher.sequence < first_;
  }

 private:
  struct Kept {
    std::shared_ptr<const Batch> batch;
    size_t readers;  // that have not read it
  };

  void DropRead();
  void DropFirst();

  uint64_t id_ = 0;
  const WatchedRange range_;
  int64_t next_;
  int64_t began_at_ = 0;
  bool created_ = false;
  bool ended_ = false;
  std::unordered_set<Watcher*> watchers_;
  std::deque<Kept> kept_;
  uint64_t first_ = 0;  // the sequence of kept_.front()
  uint64_t bytes_ = 0;  // of kept_
  uint64_t* const kept_bytes_;
};

}  // namespace strata::proxy
