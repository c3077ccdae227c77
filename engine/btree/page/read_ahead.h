#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace strata::engine::btree {

// Whether a group of searches requests its pages before it reads them.
enum class ReadAhead {
  kNone,
  kPages,
  kExtents,  // also the overflow pages that a leaf seems to have
};

// Chooses the read-ahead of one thread.
//
// On a page fault the kernel also reads the pages around it, often a hundred.
// That is the fastest way to load a whole file, but for a few rows, or a file
// that does not fit in memory, those pages are wasted. A page that was
// requested is read alone.
//
// Requesting a cached page, or asking whether it is cached, costs more than
// searching it. So a thread requests pages only if it has recently read from
// the disk, and until it has shown that it needs much of a file that fits.
class ReadAheadPolicy {
 public:
  // Between two looks at the thread's disk reads. A get counts as kKeysPerGet.
  static constexpr size_t kKeysPerSample = 128;
  static constexpr size_t kKeysPerGet = 4;
  // The file is left to the kernel after one key for this many of its bytes:
  // the single pages have then taken about as long as the whole file would.
  static constexpr uint64_t kFileBytesPerKey = 64 << 10;
  // In a file that does not fit, misses return. So requests go on for this many
  // samples without one, which cost about as much as one unrequested miss.
  static constexpr int kQuietSamples = 16;

  // Before `keys` searches in a file of `file_bytes`. The functions return the
  // thread's count of bytes read from disks, and the size of the memory.
  ReadAhead Next(size_t keys, uint64_t file_bytes, const auto& disk_read_bytes,
                 const auto& memory_bytes) {
    if (unsampled_ >= kKeysPerSample) [[unlikely]] {
      unsampled_ = 0;
      Sample(disk_read_bytes(), file_bytes, memory_bytes);
    }
    unsampled_ += std::max(keys, kKeysPerGet);
    cold_keys_ += keys;
    if (samples_left_ == 0) return ReadAhead::kNone;
    return overflows_ > 0 ? ReadAhead::kExtents : ReadAhead::kPages;
  }
  // The thread has opened or changed a file, so its past says little.
  void Restart() {
    unsampled_ = kKeysPerSample;
    cold_keys_ = 0;
  }
  // After searches with read-ahead. Follows what most of the last few have met.
  void NoteOverflow(bool met) {
    overflows_ = std::clamp(overflows_ + (met ? 2 : -1), -8, 8);
  }

 private:
  void Sample(uint64_t read, uint64_t file_bytes, const auto& memory_bytes) {
    const bool has_read = std::exchange(last_read_, read) != read;
    if (cold_keys_ == 0) {  // before the first search
      read_when_warm_ = read;
      samples_left_ = has_read ? 1 : 0;
    } else if (has_read) {
      // Reading more than the file shows that others take the memory.
      const bool fits = file_bytes <= memory_bytes() / 4 * 3 &&
                        read - read_when_warm_ <= 2 * file_bytes;
      const bool needs_much = cold_keys_ >= file_bytes / kFileBytesPerKey;
      samples_left_ = !fits ? kQuietSamples : needs_much ? 0 : 1;
    } else if (samples_left_ == 0 || --samples_left_ == 0) {
      read_when_warm_ = read;
      cold_keys_ = 0;
    }
  }

  size_t unsampled_ = kKeysPerSample;
  uint64_t last_read_ = 0;
  // When the thread last seemed to have its pages in memory, and since then.
  uint64_t read_when_warm_ = 0;
  uint64_t cold_keys_ = 0;
  int samples_left_ = 0;  // with requests
  int overflows_ = 0;
};

}  // namespace strata::engine::btree
