#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/env.h"
#include "base/posix/mapping_faults.h"

namespace strata {

// Whether the file system of `descriptor` is known to need no new space to
// overwrite allocated bytes. On others, a store into a mapping can raise SIGBUS
// when the disk is full.
bool OverwritesInPlace(int descriptor);

// A writable mapping that follows the end of a log, so that a small append
// needs no system call. Stored bytes are in the page cache: they survive the
// process, and File::Sync makes them durable. Used by one thread at a time.
class AppendWindow {
 public:
  static constexpr uint64_t kMaxBytes = 32 << 10;  // of one append

  // Null unless Env::Posix() has opened `file`: another Env must see every
  // write. `file` outlives the window, and does not shrink while it exists.
  // Prepare always returns null, unless OverwritesInPlace or `map_anywhere`.
  static std::unique_ptr<AppendWindow> Of(File* file, bool map_anywhere);
  ~AppendWindow() { Unmap(); }

  // Returns the address of `bytes` at `offset`, valid until the next call. The
  // file system has reserved their space; store inside TryAccess all the same.
  // After any error returns null from then on, and the caller uses WriteAt.
  // REQUIRES: bytes <= kMaxBytes; offsets do not decrease; the file has only
  // zeros from `offset` to its end, `file_bytes`
  char* Prepare(uint64_t offset, uint64_t bytes, uint64_t file_bytes) {
    const bool ready =
        offset + bytes <= ready_ || Advance(offset, bytes, file_bytes);
    return ready ? data_ + (offset - begin_) : nullptr;
  }

  // Returns the address of the file's first `bytes`, for a caller that keeps
  // overwriting those and calls nothing else; null after an error. Store inside
  // TryAccess. REQUIRES: the file has them, and they are at most a page
  char* PrepareHead(uint64_t bytes);

  // Up to this offset, Prepare makes no system call.
  uint64_t ready() const { return ready_; }

  // Whether pages are prepared in long steps. That is faster, but a sync then
  // writes more zeros in vain.
  void set_long_steps(bool long_steps) { long_steps_ = long_steps; }

  // The file has been written up to `end`, by any means. From time to time this
  // starts the writeback of finished pages, which shortens the next sync.
  void Written(uint64_t end);
  // The file has been synced up to `end`, which write-protects its pages.
  void Synced(uint64_t end) {
    ready_ = 0;
    written_back_ = end;
  }

 private:
  AppendWindow(File* file, int descriptor, bool may_map)
      : file_(file), descriptor_(descriptor), may_map_(may_map) {}

  bool Advance(uint64_t offset, uint64_t bytes, uint64_t file_bytes);
  bool Map(uint64_t begin);
  void Unmap();

  File* const file_;
  const int descriptor_;
  const bool may_map_;
  char* data_ = nullptr;  // null: nothing is mapped
  std::optional<MappingGuard> guard_;
  uint64_t begin_ = 0;  // the file offset of data_
  // Pages before this offset have been made writable. Writeback may protect
  // them again at any time, so a store can still fault.
  uint64_t ready_ = 0;
  uint64_t written_back_ = 0;
  bool long_steps_ = false;
  bool failed_ = false;
};

}  // namespace strata
