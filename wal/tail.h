#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace strata::wal {

// The state of the bytes after the last whole record of the last segment.
struct Tail {
  enum class Kind {
    kClean,    // zeros, or nothing
    kTorn,     // a write that a crash cut short; may be zeroed
    kDamaged,  // corruption that a crash cannot explain
  };
  Kind kind = Kind::kClean;
  // For kTorn: the end of the non-zero bytes after the last record.
  uint64_t end = 0;
  // A human-readable explanation.
  std::string why = {};
};

// Classifies the bytes at `offset` of the segment `sequence`, where reading
// stopped, using only their contents (wal/format.md, "Torn or damaged"). No
// batch exceeded `max_batch_bytes`.
Tail ExamineTail(std::string_view segment, uint64_t sequence, uint64_t offset,
                 uint64_t max_batch_bytes);

// The size of the record at `offset`, if the start of its body agrees with its
// length; otherwise 0. The record may end beyond `segment`.
uint64_t ConfirmedBytes(std::string_view segment, uint64_t offset);

// Whether the record at `offset` has a length that its body contradicts, even
// if the body begins in the next sector, provided that was written.
bool HasWrongLength(std::string_view segment, uint64_t offset);

}  // namespace strata::wal
