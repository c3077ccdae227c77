#ifndef STRATA_ENGINE_KEYSPACE_HISTORY_PINS_H_
#define STRATA_ENGINE_KEYSPACE_HISTORY_PINS_H_

#include <map>

#include "base/mutex.h"
#include "base/types.h"

namespace strata::engine {

// The readers for which a compaction must wait. A compaction refuses new reads
// immediately, but removes nothing from the index or the backend while a read
// that began before it is in progress. Thread-safe; its mutex is a leaf.
class HistoryPins {
 public:
  // Keeps everything that is readable when `compacted` is the compacted
  // revision. REQUIRES: the keyspace's lock is held during construction.
  class Pin {
   public:
    Pin(HistoryPins* pins, Revision compacted)
        : pins_(pins), compacted_(compacted) {
      const MutexLock lock(&pins_->mutex_);
      ++pins_->readers_[compacted_];
    }
    ~Pin() {
      const MutexLock lock(&pins_->mutex_);
      --pins_->readers_[compacted_];
    }
    Pin(const Pin&) = delete;
    Pin& operator=(const Pin&) = delete;

    Revision compacted() const { return compacted_; }

   private:
    HistoryPins* const pins_;
    const Revision compacted_;
  };

  // Whether no reader is older than the compaction at `at`. Once true, it stays
  // true. REQUIRES: the keyspace's compacted revision is at least `at`
  bool MayCompact(Revision at) const {
    const MutexLock lock(&mutex_);
    std::erase_if(readers_, [](const auto& pins) { return pins.second == 0; });
    return readers_.empty() || readers_.begin()->first >= at;
  }

 private:
  mutable Mutex mutex_;
  // Number of pins, by the compacted revision at which they were taken. A count
  // of zero stays until the next compaction, so that a pin allocates nothing.
  mutable std::map<Revision, int> readers_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_HISTORY_PINS_H_
