#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "wal/format.h"

namespace strata::wal {

// Places inside the segments at which a reader can begin. It has less than a
// megabyte of them, so they are further apart in a very long log.
class PlaceIndex {
 public:
  // Takes the places after the records, in order, and keeps some.
  void Add(const LogPlace& place) {
    if (place.segment.sequence != sequence_) {
      sequence_ = place.segment.sequence;
      offset_ = 0;
    }
    if (place.offset < offset_ + stride_) [[likely]]
      return;
    offset_ = place.offset;
    places_.push_back(place);
    if (places_.size() < kMaxPlaces) return;
    for (size_t i = 0; i < kMaxPlaces / 2; ++i) places_[i] = places_[2 * i + 1];
    places_.resize(kMaxPlaces / 2);
    stride_ *= 2;
  }

  // The last known place of `segment` that precedes the entry `index`.
  std::optional<LogPlace> Before(const SegmentName& segment,
                                 LogIndex index) const {
    auto at =
        std::ranges::lower_bound(places_, index, {}, &LogPlace::last_index);
    if (at == places_.begin() || (--at)->segment != segment) return {};
    return *at;
  }

  // Forgets the places that no reader of the entries from `index` on needs.
  void DropBefore(LogIndex index) {
    while (places_.size() > 1 && places_[1].last_index < index) {
      places_.pop_front();
    }
    if (places_.size() < kMaxPlaces / 4) {
      stride_ = std::max(stride_ / 2, kLeastStrideBytes);
    }
  }

 private:
  static constexpr size_t kMaxPlaces = 16 << 10;
  static constexpr uint64_t kLeastStrideBytes = 64 << 10;

  std::deque<LogPlace> places_;
  // The segment of the newest place, and the last offset that was kept in it.
  uint64_t sequence_ = 0;
  uint64_t offset_ = 0;
  uint64_t stride_ = kLeastStrideBytes;
};

}  // namespace strata::wal
