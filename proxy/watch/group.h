#ifndef STRATA_PROXY_WATCH_GROUP_H_
#define STRATA_PROXY_WATCH_GROUP_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_set>

#include "proxy/watch/batch.h"
#include "proxy/watch/watcher.h"

namespace strata::proxy {

// Clients' watchers of one range that share a watcher of the member. What the
// member has told is kept until all have read it, within limits: who is later
// than that is lost, and has to begin again where it was. Used by one thread.
class Group {
 public:
  // `kept_bytes` counts what all groups keep, and outlives this.
  Group(WatchedRange range, int64_t start, uint64_t* kept_bytes)
      : range_(std::move(range)), next_(start), kept_bytes_(kept_bytes) {}
  ~Group();  // REQUIRES: no watcher is in it

  // Of its watch at the cluster.
  uint64_t id() const { return id_; }
  void set_id(uint64_t id) { id_ = id; }
  const WatchedRange& range() const { return range_; }
  // The member has told of all before it.
  int64_t next() const { return next_; }
  size_t size() const { return watchers_.size(); }
  const std::unordered_set<Watcher*>& watchers() const { return watchers_; }

  // The member watches; its store was at `revision` then.
  void SetCreated(int64_t revision) {
    created_ = true;
    began_at_ = revision;
  }
  void SetUncreated() { created_ = false; }
  bool created() const { return created_; }
  // What comes is new, and not the past that it was begun for.
  bool current() const { return created_ && next_ > began_at_; }
  void SetCurrent() { began_at_ = 0; }
  // No more will come.
  bool ended() const { return ended_; }

  // REQUIRES: next() <= watcher->next, and not ended()
  void Add(Watcher* watcher);
  void Remove(Watcher* watcher);

  // Keeps it for the watchers, and tells their owners.
  void Append(std::shared_ptr<const Batch> batch);

  // What the watcher has to read next; null: nothing.
  std::shared_ptr<const Batch> Read(const Watcher& watcher) const;
  // It has read it. The batch may be gone with that.
  void Pass(Watcher* watcher);
  // It was too late: what it has to read next is gone.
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

#endif  // STRATA_PROXY_WATCH_GROUP_H_
