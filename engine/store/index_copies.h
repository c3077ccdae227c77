#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/loop.h"
#include "engine/backend.h"
#include "engine/index/layer.h"
#include "engine/read/keyspace.h"

// The index has copies of the values up to IndexFileOptions::value_bytes, so
// that reads need not search the key table. Copies can be missing, because the
// limit has been raised, or because they were skipped during an OverwriteBurst.
// A merge of index files then adds them from the key table.
namespace strata::engine {

// Detects when keys are overwritten so fast that copying large values into the
// index is not worthwhile: the background thread would write each copy into a
// file, and merge that file, only for the next overwrite to make the copy
// obsolete.
//
// Writes are a burst if they keep that thread busy, and would replace every key
// of the store within ten seconds. Because of the latter, only a store that is
// small for its writer has bursts, so adding its copies afterwards is quick.
// Used by one thread.
class OverwriteBurst {
 public:
  // Values up to this size are copied into the index even during a burst.
  static constexpr uint16_t kCopiedBytes = 128;

  struct Counts {
    Time at = {};
    uint64_t written_bytes = 0;
    uint64_t changes = 0;
  };

  // A burst ends once the writes have stayed below a burst's rate for the
  // duration `pause`.
  explicit OverwriteBurst(Duration pause) : pause_(pause) {}

  // Starts, extends or ends a burst, from the growth of the totals in `now`.
  // Call it several times a second while there are writes.
  void Note(const Counts& now, uint64_t live_keys);
  void End() { until_.reset(); }
  bool active() const { return until_.has_value(); }
  // The bytes that all bursts so far have written.
  uint64_t written_bytes() const { return written_bytes_; }

 private:
  const Duration pause_;
  std::optional<Counts> last_;
  std::optional<Time> until_;
  uint64_t written_bytes_ = 0;
};

// To convert index layers is to merge them so that they have copies of all
// values up to `value_bytes`, and of no others. This estimates what that costs
// in addition to an ordinary merge.
struct ConversionCost {
  static ConversionCost Of(LayerSpan layers, size_t value_bytes,
                           const BackendSizes& database, uint64_t live_keys);

  uint64_t added_bytes = 0;    // the most that new copies add
  uint64_t dropped_bytes = 0;  // the least that dropped copies free
  // What the merge reads from the key table. That includes the values that are
  // too large to copy, because the index does not know their size.
  uint64_t read_bytes = 0;
};

// Reads values from the key table. Used by one thread.
class CopySource {
 public:
  explicit CopySource(const Keyspace* keyspace) : keyspace_(keyspace) {}

  // Gives `record` its value from the key table, as LayerMerge::AddValue
  // describes. If the row cannot be read, the record gets no value, and there
  // is no error: a compaction may have erased the row, and damage is reported
  // by the reads that need the row, and by the scrub.
  size_t AddValue(KeyRecord* record);
  // Invalidates the values that AddValue has given out. Until this call, the
  // backend cannot reuse their pages.
  void Release() { state_ = nullptr; }

 private:
  const Keyspace* const keyspace_;
  std::shared_ptr<const ReadState> state_;
};

}  // namespace strata::engine
