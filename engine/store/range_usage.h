#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/index/key_record.h"

namespace strata::engine {

class MergeCursor;   // engine/index/merge_cursor.h
class PinnedReader;  // engine/store/pinned_reader.h

// The rows of the key table that some keys hold: the current value of each, and
// the history that is not compacted. It does not depend on how far a compaction
// has erased its rows, so all members agree. Bytes are those of keys, values
// and authors. Also used for differences.
struct RangeUsage {
  int64_t keys = 0;
  int64_t rows = 0;  // one for each key, older value and deletion
  int64_t live_bytes = 0;
  int64_t history_bytes = 0;

  friend RangeUsage operator+(const RangeUsage& a, const RangeUsage& b) {
    return {a.keys + b.keys, a.rows + b.rows, a.live_bytes + b.live_bytes,
            a.history_bytes + b.history_bytes};
  }
  friend RangeUsage operator-(const RangeUsage& a, const RangeUsage& b) {
    return {a.keys - b.keys, a.rows - b.rows, a.live_bytes - b.live_bytes,
            a.history_bytes - b.history_bytes};
  }
  bool operator==(const RangeUsage&) const = default;
};

// Follows what changes a RangeUsage: see Store::SetRowObserver. Called on the
// apply thread, which holds no lock of the store.
class RowObserver {
 public:
  enum class Kind { kCreate, kOverwrite, kDelete };

  virtual ~RowObserver() = default;

  // Called before reads can see `revision`. `value_bytes` includes the author.
  virtual void OnRow(std::string_view key, size_t value_bytes, Kind kind,
                     Revision revision) = 0;
  // The store's compacted revision has advanced.
  virtual void OnCompacted() = 0;
};

// Measures the keys with a prefix exactly, at the reader's revision, in steps.
// It reads each of their rows. Used by one thread at a time.
class UsageScan {
 public:
  // A row costs one unit of work, and another for this many bytes.
  static constexpr int64_t kBytesPerWork = 2048;

  UsageScan(std::shared_ptr<const PinnedReader> reader, std::string prefix);

  // Subtracts from `*work`, and stops when that is used up. Returns true when
  // finished. After an error the scan is unusable.
  StatusOr<bool> Step(int64_t* work);
  const RangeUsage& usage() const { return usage_; }

 private:
  struct Row {
    KeyState change;
    bool live = false;
    bool measured = false;  // apart from its author
  };
  // What one hold of the index's lock has found, and where to continue.
  struct Listing {
    RangeUsage usage = {};  // without the bytes that `unread` adds
    std::vector<Row> unread = {};
    int64_t work = 0;
    bool is_last = false;
    std::string key = {};
    // The changes of `key` from this one on have been listed.
    std::optional<ChangeId> listed_from = std::nullopt;
  };

  StatusOr<Listing> List() const;
  // False if the listing is full before the key is done.
  StatusOr<bool> ListKey(const MergeCursor& key, Listing* listing) const;
  static void Add(const KeyRecord& record, Row row, Listing* listing);
  Status ReadRows(int64_t* work);

  const std::shared_ptr<const PinnedReader> reader_;
  const std::string prefix_;
  Listing listing_;
  RangeUsage usage_;
};

}  // namespace strata::engine
