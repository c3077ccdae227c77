#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/env.h"
#include "base/posix/disk_reads.h"
#include "engine/index/run_format.h"

namespace strata::engine {

// An index file is mapped without the kernel's read-ahead, which would evict
// other pages for each get. So a cursor that walks through the file uses this
// class to prefetch the bytes ahead of it, in windows that grow with the
// distance that it has covered. Used by one thread.
class WalkAhead {
 public:
  // `mapping` is null for a run in memory.
  WalkAhead(const Mapping* mapping, std::string_view file, bool reverse)
      : mapping_(mapping), file_(file), reverse_(reverse) {}

  // Call this when the cursor has skipped a part of the file. Prefetching then
  // starts again with a small window.
  void Restart() { last_ = UINT64_MAX; }
  // Call this when the cursor reaches `leaf`. It may prefetch the bytes that
  // come next.
  void At(const run_format::Leaf& leaf) {
    const uint64_t size = file_.size();
    const uint64_t at = reverse_ ? size - leaf.begin : leaf.begin;
    if (at < last_ || at - last_ > kMaxWindow) {
      start_ = requested_ = at;
      next_look_ = at + kMinWindow;
      cold_ = false;
    }
    last_ = at;
    // Prefetching pages that are cached can cost more than the walk itself. So
    // prefetching begins only once this thread has read from the disk, which is
    // checked at doubling distances.
    if (!cold_ && at >= next_look_) {
      next_look_ = at + std::min(at - start_, kMaxWindow / 8);
      ResampleDiskReads();
    }
    cold_ = cold_ || (mapping_ != nullptr && ThreadReadsFromDisk());
    if (!cold_) return;
    const uint64_t window =
        std::clamp(kGrowth * (at - start_), kMinWindow, kMaxWindow);
    if (!reverse_ && at - start_ >= kHugeDistance && ReadHuge(at)) return;
    if (requested_ >= std::min(size, at + window * 3 / 4)) return;
    const uint64_t from = std::max(at, requested_);
    requested_ = std::min(size, at + window);
    mapping_->Prefetch(reverse_ ? size - requested_ : from, requested_ - from);
  }

 private:
  static constexpr uint64_t kGrowth = 2;
  static constexpr uint64_t kMinWindow = 32 << 10;
  static constexpr uint64_t kMaxWindow = 2 << 20;
  static constexpr uint64_t kHugeDistance = 2 * kHugeReadBytes;

  // Reads the file in huge pages, and returns false if that is not possible. It
  // reads each a little before the cursor arrives, because one small page that
  // is cached in its place would prevent the huge page.
  bool ReadHuge(uint64_t at) {
    const uint64_t unit = (at + kHugeReadBytes / 8) / kHugeReadBytes;
    if (huge_ && std::exchange(unit_, unit) != unit) {
      huge_ = ReadHugePage(file_, unit * kHugeReadBytes, /*ahead=*/true);
    }
    return huge_;
  }

  const Mapping* const mapping_;
  const std::string_view file_;
  const bool reverse_;
  // These positions count bytes in the direction of the walk: from the file's
  // beginning, or in reverse from its end.
  uint64_t start_ = 0;
  uint64_t last_ = UINT64_MAX;
  bool cold_ = false;  // the thread has read from the disk during this walk
  uint64_t next_look_ = 0;
  uint64_t requested_ = 0;
  uint64_t unit_ = 0;  // the last huge page that was read
  bool huge_ = true;
};

}  // namespace strata::engine
