#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/btree/page/ids.h"

namespace strata::engine::btree {

// Two bits for each page, in memory: whether it was verified since the file was
// opened (or written by this process), and whether it has no checksum. The bits
// are valid only while a state uses the page. A page with overflow is noted
// under its first id.
//
// Pages that bbolt wrote have no checksum in the file. While there may be such
// pages, the notes also keep the checksum that each had at its first use.
//
// Thread-safe without a lock: racing threads write the same note, and a lost
// note is made again at the page's next use.
class PageNotes {
 public:
  // Only pages below `no_checksum_end` may lack a checksum.
  explicit PageNotes(uint64_t pages, uint64_t no_checksum_end = 0)
      : verified_(Words(pages)),
        has_no_checksum_(Words(pages)),
        first_read_(no_checksum_end) {}
  // Copies the notes of `before`, with capacity for `pages`.
  PageNotes(uint64_t pages, const PageNotes& before)
      : PageNotes(pages, before.first_read_.size()) {
    Copy(before.verified_, &verified_);
    Copy(before.has_no_checksum_, &has_no_checksum_);
    Copy(before.first_read_, &first_read_);
  }

  // The capacity in pages; at least what the constructor was given.
  uint64_t pages() const { return verified_.size() * kBits; }

  bool verified(PageId id) const { return Has(verified_, id); }

  // Whether one of the pages whose bits are set in `among` has no checksum.
  bool AnyWithoutChecksum(const std::vector<uint64_t>& among) const {
    for (size_t i = 0; i < among.size() && i < has_no_checksum_.size(); ++i) {
      if ((among[i] & has_no_checksum_[i].load(std::memory_order_relaxed)) !=
          0) {
        return true;
      }
    }
    return false;
  }

  // A thread that sees verified(id) also sees the other bit, on any CPU.
  // REQUIRES: id < pages()
  void SetVerified(PageId id, bool has_no_checksum) {
    Set(&has_no_checksum_, id, has_no_checksum);
    Set(&verified_, id, true);
  }
  // Whether `crc` is that of the first call for this page. A page that is
  // written again has a checksum in the file from then on.
  bool MatchesFirstRead(PageId id, uint32_t crc) {
    if (id.value() >= first_read_.size()) return true;
    uint32_t first = 0;
    return first_read_[id.value()].compare_exchange_strong(first, crc) ||
           first == crc;
  }
  void SetDamaged(PageId id) { Set(&verified_, id, false); }

 private:
  using Bits = std::vector<std::atomic<uint64_t>>;
  static constexpr uint64_t kBits = 64;

  static uint64_t Words(uint64_t pages) { return (pages + kBits - 1) / kBits; }

  static bool Has(const Bits& bits, PageId id) {
    const uint64_t word =
        bits[id.value() / kBits].load(std::memory_order_acquire);
    return (word >> (id.value() % kBits) & 1) != 0;
  }

  static void Set(Bits* bits, PageId id, bool on) {
    if (Has(*bits, id) == on) return;  // keeps the cache line shared
    std::atomic<uint64_t>& word = (*bits)[id.value() / kBits];
    const uint64_t bit = uint64_t{1} << (id.value() % kBits);
    if (on) {
      word.fetch_or(bit, std::memory_order_release);
    } else {
      word.fetch_and(~bit, std::memory_order_release);
    }
  }

  template <typename Atomics>
  static void Copy(const Atomics& from, Atomics* to) {
    for (size_t i = 0; i < from.size() && i < to->size(); ++i) {
      (*to)[i].store(from[i].load(std::memory_order_relaxed),
                     std::memory_order_relaxed);
    }
  }

  Bits verified_;
  Bits has_no_checksum_;
  std::vector<std::atomic<uint32_t>> first_read_;  // 0: not read yet
};

}  // namespace strata::engine::btree
