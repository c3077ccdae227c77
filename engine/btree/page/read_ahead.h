#ifndef STRATA_ENGINE_BTREE_PAGE_READ_AHEAD_H_
#define STRATA_ENGINE_BTREE_PAGE_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>
#include <optional>

namespace strata::engine::btree {

// Whether a group of searches requests its pages before it reads them.
enum class ReadAhead { kNone, kPages };

// Chooses the read-ahead of one thread. Requesting a cached page, or asking
// whether it is cached, costs about as much as searching it. So a thread reads
// ahead only while its recent searches have read from the disk.
//
// On a page fault the kernel also reads the pages around it. That is the
// fastest way to load a whole file, so a long scan of a file that fits in
// memory is left to it. In a short scan, or a larger file, those pages are
// wasted.
class ReadAheadPolicy {
 public:
  static constexpr size_t kKeysPerSample = 128;
  // A scan is long once it has read one row for this many bytes of the file.
  // More single pages would split the kernel's large reads.
  static constexpr uint64_t kFileBytesPerRow = 8 << 20;

  // Before `keys` searches in a file of `file_bytes`. The functions return the
  // thread's count of bytes read from disks, and the size of the memory. Each
  // is called at most once in kKeysPerSample keys.
  ReadAhead Next(size_t keys, uint64_t file_bytes, const auto& disk_read_bytes,
                 const auto& memory_bytes) {
    if (keys_ >= kKeysPerSample) {
      cold_keys_ += keys_;
      keys_ = 0;
      const uint64_t read = disk_read_bytes();
      if (read == last_read_.value_or(read)) {
        choice_ = ReadAhead::kNone;
        read_when_warm_ = read;
        cold_keys_ = 0;
      } else {
        // Reading more than the file shows that others take the memory.
        const bool fits = file_bytes <= memory_bytes() / 4 * 3 &&
                          read - read_when_warm_ <= 2 * file_bytes;
        const bool long_scan = cold_keys_ >= file_bytes / kFileBytesPerRow;
        choice_ = fits && long_scan ? ReadAhead::kNone : ReadAhead::kPages;
      }
      last_read_ = read;
    }
    keys_ += keys;
    return choice_;
  }

 private:
  size_t keys_ = kKeysPerSample;  // since the last sample
  std::optional<uint64_t> last_read_;
  // At the last sample without a disk read, and since then.
  uint64_t read_when_warm_ = 0;
  uint64_t cold_keys_ = 0;
  ReadAhead choice_ = ReadAhead::kNone;
};

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_PAGE_READ_AHEAD_H_
