#pragma once

#include <array>
#include <atomic>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "engine/index/key_record.h"

namespace strata::engine {

// The last few intervals in which a cursor found only deleted keys, such as the
// head of a queue. The next cursor jumps over them.
//
// Readers of the index share its lock, and call Remember and Find concurrently.
// The other methods need that lock exclusively.
class EmptyStretches {
 public:
  // No key of [begin, end) has existed since the end of `newest`, which is the
  // index's last revision.
  void Remember(std::string_view begin, std::string_view end, Revision newest) {
    const MutexLock lock(&mutex_);
    size_t slot = 0;
    while (slot < all_.size() && all_[slot].begin != begin) ++slot;
    if (slot == all_.size()) slot = next_++ % all_.size();
    Stretch& stretch = all_[slot];
    stretch.known = false;  // in case an allocation fails
    stretch.begin = begin;
    stretch.end = end;
    stretch.since = newest;
    stretch.known = true;
    any_.store(true, std::memory_order_relaxed);
  }

  // Whether `key` is in one that was empty after the change `at`. If so, sets
  // its bounds.
  bool Find(std::string_view key, ChangeId at, std::string* begin,
            std::string* end) {
    if (!any_.load(std::memory_order_relaxed)) return false;
    const MutexLock lock(&mutex_);
    for (const Stretch& stretch : all_) {
      if (!stretch.Has(key) || at < EndOf(stretch.since)) continue;
      *begin = stretch.begin;
      *end = stretch.end;
      return true;
    }
    return false;
  }

  void NotePut(std::string_view key) {
    if (!any_.load(std::memory_order_relaxed)) return;
    for (Stretch& stretch : all_) stretch.known &= !stretch.Has(key);
  }
  void Clear() {
    for (Stretch& stretch : all_) stretch.known = false;
    any_.store(false, std::memory_order_relaxed);
  }

 private:
  struct Stretch {
    bool Has(std::string_view key) const {
      return known && key < end && key >= begin;
    }

    bool known = false;
    std::string begin;
    std::string end;
    Revision since;
  };

  Mutex mutex_;
  std::atomic<bool> any_ = false;  // spares most stores the mutex
  std::array<Stretch, 4> all_;
  size_t next_ = 0;
};

}  // namespace strata::engine
