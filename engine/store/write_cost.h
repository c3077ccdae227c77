#pragma once

#include <cstdint>

// The memory that a write takes in the store until it is flushed.
namespace strata::engine {

// The range deletes of one revision buffer a tombstone for up to this many keys
// in all. A range that exceeds what is left takes constant memory, unless it
// has at most kFewDeletes keys.
inline constexpr uint64_t kEagerDeletesMax = 4096;
inline constexpr uint64_t kFewDeletes = 4;

// A batch (Store::Write) fills deltas of the index, which take about 100 bytes
// for each key. From this size on, each is packed into a sorted run.
inline constexpr uint64_t kBatchDeltaBytes = 8 << 20;
// Besides one such delta, a large batch takes this many times its encoded size,
// and this much for each operation.
inline constexpr uint64_t kCopiesOfLargeBatch = 2;
inline constexpr uint64_t kBytesPerBatchOperation = 56;

}  // namespace strata::engine
