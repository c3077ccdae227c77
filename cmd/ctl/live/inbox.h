#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::ctl {

// A queue of events from other threads for the main one, which prints them.
// Thread-safe.
template <typename T>
class Inbox {
 public:
  explicit Inbox(size_t enough) : enough_(enough) {}

  // Called by the thread that takes an item from a full inbox. Set it before
  // the first Pop.
  void set_on_room(std::function<void()> on_room) {
    on_room_ = std::move(on_room);
  }

  // Returns false if the inbox is full; the sender should then wait for
  // on_room. The item is kept either way.
  bool Push(T item) {
    const MutexLock lock(&mutex_);
    items_.push_back(std::move(item));
    changed_.NotifyAll();
    return items_.size() < enough_;
  }

  // Waits for one.
  T Pop() { return std::move(*PopWithin(Duration::max())); }

  // Nothing if `timeout` has passed.
  std::optional<T> PopWithin(Duration timeout) {
    MutexLock lock(&mutex_);
    while (items_.empty()) {
      if (timeout == Duration::max()) {
        changed_.Wait(&mutex_);
      } else if (!changed_.WaitFor(&mutex_, timeout) && items_.empty()) {
        return {};
      }
    }
    const bool gives_room = items_.size() == enough_;
    std::optional<T> item = std::move(items_.front());
    items_.pop_front();
    lock.Unlock();
    if (gives_room && on_room_) on_room_();
    return item;
  }

 private:
  const size_t enough_;
  std::function<void()> on_room_;

  Mutex mutex_;
  CondVar changed_;
  std::deque<T> items_ GUARDED_BY(mutex_);
};

}  // namespace strata::ctl
