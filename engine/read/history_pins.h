#pragma once

#include <array>
#include <atomic>
#include <forward_list>

#include "base/mutex.h"
#include "base/thread_shards.h"
#include "base/types.h"

namespace strata::engine {

// The readers for which a compaction must wait. A compaction refuses new reads
// immediately, but removes nothing from the index or the backend while a read
// that began before it is in progress. An erasure waits for that compaction.
//
// A pin is counted while the keyspace's lock is shared, and the compacted
// revision changes while it is held alone. So a compaction sees every older
// pin, and from then on their number only falls.
//
// Thread-safe. Only the first pins of a revision take the mutex, which is a
// leaf; the others write just their thread's cache line.
class HistoryPins {
 public:
  // Keeps everything that is readable when `compacted` is the compacted
  // revision. Any thread may destroy it.
  // REQUIRES: the keyspace's lock is held during construction
  class Pin {
   public:
    Pin(HistoryPins* pins, Revision compacted)
        : count_(pins->Add(compacted)), compacted_(compacted) {}
    ~Pin() { --*count_; }
    Pin(const Pin&) = delete;
    Pin& operator=(const Pin&) = delete;

    Revision compacted() const { return compacted_; }

   private:
    std::atomic<uint64_t>* const count_;
    const Revision compacted_;
  };

  // Whether no reader is older than the compaction at `at`. Once true, it stays
  // true. REQUIRES: the keyspace's compacted revision is at least `at`
  bool MayCompact(Revision at) const;

 private:
  // The pins of one revision. A group is never freed, but gets another revision
  // once it is not in recent_ and has no pins.
  struct Group {
    ThreadShards pins;
    std::atomic<int64_t> compacted = 0;
  };

  // Both return the count that they have incremented.
  std::atomic<uint64_t>* Add(Revision compacted);
  [[gnu::cold]] std::atomic<uint64_t>* AddFirst(Revision compacted);

  // Two revisions get new pins at a time: the compacted and the intact one.
  // Written under the mutex.
  std::array<std::atomic<Group*>, 2> recent_ = {};
  mutable Mutex mutex_;
  std::forward_list<Group> groups_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine
