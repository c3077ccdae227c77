#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "base/check.h"
#include "engine/watch/event.h"

namespace strata::engine {

struct LargeDelivery;  // engine/watch/large_revision.h

// The events that some watcher has still to take, by number. The window is
// bounded: the oldest events are evicted, and a watcher that still needed them
// reads the store instead. So any number of slow clients hold only one window
// of events.
//
// Events come in steps of whole revisions, and one revision can be larger than
// the window. A watcher that lost a part of it would read it again and lose the
// same part. So a step never evicts its own events, and the last step that
// nearly filled the window does not count against the bound while it waits.
//
// Not thread-safe.
class EventWindow {
 public:
  EventWindow(size_t max_events, size_t max_bytes)
      : max_{max_events, max_bytes} {}

  // Adds an event for `takers` watchers (at least one) and returns its number.
  uint64_t Add(std::shared_ptr<const WatchEvent> event, size_t takers) {
    const size_t bytes = event->bytes();
    return Add({std::move(event), nullptr, bytes, takers});
  }
  // Adds a whole large revision, which takes `bytes`, under one number.
  uint64_t AddLarge(std::shared_ptr<const LargeDelivery> delivery, size_t bytes,
                    size_t takers) {
    return Add({nullptr, std::move(delivery), bytes, takers});
  }
  // Follows the last Add of a step, before any Release.
  void EndStep() {
    if (step_.events > max_.events / 4 * 3 ||
        step_.bytes > max_.bytes / 4 * 3) {
      large_ = step_;
      large_end_ = first_ + slots_.size();
    }
    step_ = {};
  }

  bool Has(uint64_t number) const { return number >= first_; }
  // Exactly one of these two is not null. REQUIRES: Has(number)
  const std::shared_ptr<const WatchEvent>& at(uint64_t number) const {
    return slots_[number - first_].event;
  }
  const LargeDelivery* large_at(uint64_t number) const {
    return slots_[number - first_].large.get();
  }
  // One taker less. Does nothing for an event that is gone.
  void Release(uint64_t number) {
    if (!Has(number)) return;
    Slot& slot = slots_[number - first_];
    CHECK_GT(slot.takers, 0u);
    --slot.takers;
    while (!slots_.empty() && slots_.front().takers == 0) PopFront();
  }

  size_t size() const { return slots_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Size {
    size_t events = 0;
    size_t bytes = 0;
  };
  struct Slot {
    std::shared_ptr<const WatchEvent> event;
    std::shared_ptr<const LargeDelivery> large;
    size_t bytes;
    size_t takers;
  };

  uint64_t Add(Slot slot) {
    CHECK_GT(slot.takers, 0u);
    bytes_ += slot.bytes;
    ++step_.events;
    step_.bytes += slot.bytes;
    slots_.push_back(std::move(slot));
    while (slots_.size() > step_.events &&
           (slots_.size() > max_.events + large_.events ||
            bytes_ > max_.bytes + large_.bytes)) {
      PopFront();
    }
    return first_ + slots_.size() - 1;
  }

  void PopFront() {
    bytes_ -= slots_.front().bytes;
    slots_.pop_front();
    if (++first_ == large_end_) large_ = {};
  }

  const Size max_;
  Size step_;               // added since EndStep
  Size large_;              // the step that does not count
  uint64_t large_end_ = 0;  // the number after its last event
  std::deque<Slot> slots_;
  uint64_t first_ = 0;
  size_t bytes_ = 0;
};

}  // namespace strata::engine
