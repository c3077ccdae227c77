#pragma once

#include <algorithm>

#include "base/crc32c_copy.h"
#include "base/memory.h"
#include "engine/index/read_probe.h"
#include "engine/index/run_block.h"
#include "engine/index/sorted_run.h"

// The reads of a SortedRun that both its searches and its cursor inline.
namespace strata::engine {

inline constexpr size_t kLeafSlots = run_format::Leaf::kSlots;
// The amounts to prefetch for one block, and ahead of a cursor.
inline constexpr size_t kBlockWarmBytes = 256;
inline constexpr size_t kCursorWarmBytes = 1024;
// Data longer than this is checksummed with CopyLongAndExtend, which is quicker
// for each byte but slower to start.
inline constexpr size_t kLongCopyBytes = 512;

struct SortedRun::Leaf : run_format::Leaf {
  uint64_t end;  // of its records
  // The block that was read last; `next` is 0 before the first.
  BlockReader block;
  size_t first = 0;  // its first slot
  size_t next = 0;   // the slot that block.Next() returns
};

struct SortedRun::Slot {
  size_t number = 0;
  bool equal = false;
};

[[gnu::always_inline]] inline bool SortedRun::Copy(uint64_t offset,
                                                   size_t bytes,
                                                   void* to) const {
  ProbeRead();
  if (offset > bytes_.size() || bytes > bytes_.size() - offset)
    return Fail(offset);
  const char* const from = &bytes_[offset];
  const uint32_t seed = run_format::Seed(id_, offset);
  const char* const rest = from + run_format::kChecksumBytes;
  char* const copy = static_cast<char*>(to) + run_format::kChecksumBytes;
  bytes -= run_format::kChecksumBytes;
  const uint32_t checksum =
      bytes > kLongCopyBytes
          ? crc32c::CopyLongAndExtend(seed, rest, bytes, copy)
          : crc32c::CopyAndExtend(seed, rest, bytes, copy);
  return checksum == LoadLittle32(from) || Fail(offset);
}

[[gnu::always_inline]] inline bool SortedRun::NextRecord(
    Leaf* leaf, KeyRecord* record) const {
  return leaf->block.Next(record) || Fail(leaf->end);
}

[[gnu::always_inline]] inline bool SortedRun::ReadBlock(
    uint64_t offset, Leaf* leaf, RecordBuffer* buffer) const {
  if (offset + run_format::kChecksumBytes > leaf->end) return Fail(leaf->end);
  std::string_view rest(&bytes_[offset + run_format::kChecksumBytes],
                        &bytes_[leaf->end]);
  uint64_t size = 0;
  if (!ConsumeVarint64(&rest, &size) || size > rest.size()) return Fail(offset);
  const size_t bytes = rest.data() + size - &bytes_[offset];
  if (bytes > kBlockWarmBytes) {
    PrefetchLines(&bytes_[offset], std::min(bytes, crc32c::kCopyAheadBytes));
  }
  char* const copy = buffer->Reserve(bytes + BlockReader::KeyRoom(size));
  if (!Copy(offset, bytes, copy)) return false;
  leaf->block.Open(copy + bytes - size, size, offset + bytes);
  return true;
}

}  // namespace strata::engine
