#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace strata::engine::btree {

// bbolt checksums only its metas. Our checksums are where bbolt never looks. A
// page (with its overflow) has one in its last bytes, after all elements. A
// meta page has one after the meta: the mark, which says that every page of
// that state has a checksum. See format.md for details. All functions here are
// thread-safe.

struct Checksum {
  uint32_t magic;
  uint32_t crc;  // CRC-32C
};
static_assert(sizeof(Checksum) == 8);

inline constexpr size_t kChecksumBytes = sizeof(Checksum);
inline constexpr uint32_t kChecksumMagic = 0x316d7553;  // "Sum1"
inline constexpr uint32_t kMarkMagic = 0x316c6c41;      // "All1"

// The bytes of a page (with its overflow) that are available for the header,
// the elements and their data.
constexpr size_t RoomIn(size_t run_bytes) { return run_bytes - kChecksumBytes; }
// The number of pages needed for `bytes` and a checksum.
constexpr uint64_t PagesForBytes(uint64_t bytes, uint32_t page_size) {
  return (bytes + kChecksumBytes + page_size - 1) / page_size;
}

// Writes the checksum of a finished page and its overflow into the last bytes.
// REQUIRES: those bytes are zero
void Seal(char* run, size_t bytes);

enum class ChecksumState {
  kNone,   // as bbolt writes it
  kRight,  // every bit is as it was when it was sealed
  kWrong,
};
// `run` is a page with as many overflow pages as its header says.
ChecksumState ReadChecksum(std::string_view run);

// Like Seal() and ReadChecksum(), for a whole meta page and its mark. The
// checksum omits the header, whose contents are fixed.
void SetMark(char* page, size_t bytes);
// kNone: zeros behind the meta, as bbolt writes them.
ChecksumState CheckMark(std::string_view page);

}  // namespace strata::engine::btree
