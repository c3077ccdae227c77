#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/history/read/kept_listing.h"
#include "engine/read/changed_keys.h"
#include "engine/requests.h"

namespace strata::engine {

class PinnedReader;  // engine/store/pinned_reader.h

// See DiffOptions (strata/diff.h).
struct DiffRequest {
  KeyRange range = {};
  Revision from{};
  Revision to{};
  bool rewritten = false;
  // The memory for rows, which one row may exceed, and again for keys.
  size_t max_bytes = 1 << 20;
};

// The encoded KeyValues of a key that differs. Empty: it did not exist.
struct DiffRow {
  std::string before;
  std::string after;
};

// Compares two revisions of a range in key order, in steps of bounded work.
//
// Used by one thread at a time. The PinnedReader must exist during each Step;
// between steps this holds nothing of the store.
class DiffReader {
 public:
  // Copies the request's keys. OutOfRange for a future revision, or a compacted
  // one that is not kept.
  static StatusOr<std::unique_ptr<DiffReader>> New(const PinnedReader& reader,
                                                   DiffRequest request);

  // Adds rows for about `work` units (see RangeScan), unless it is full or done
  // before. Returns the work that it did. After an error it is unusable.
  StatusOr<size_t> Step(size_t work);
  std::vector<DiffRow> TakeRows();

  bool done() const { return kept_ ? kept_->done() : keys_.done(); }
  bool full() const { return row_bytes_ >= max_bytes_; }
  // The rest of the diff begins at this key. REQUIRES: !done()
  const std::string& position() const {
    return kept_ ? kept_->position() : keys_.position();
  }

  Revision from() const { return from_; }
  Revision to() const { return to_; }

  size_t rows() const { return rows_.size(); }
  // More than the rows need in a message.
  size_t row_bytes() const { return row_bytes_; }
  size_t memory_bytes() const {
    return row_bytes_ + (kept_ ? kept_->memory_bytes() : keys_.memory_bytes());
  }

 private:
  DiffReader(const PinnedReader& reader, const DiffRequest& request);

  StatusOr<size_t> CompareKey(const std::string& key);
  StatusOr<size_t> StepKept(size_t work);
  Status AddIfDifferent(std::string_view before, std::string_view after);

  const PinnedReader* const reader_;
  const Keyspace* const keyspace_;
  const Revision compacted_;
  const Revision from_;
  const Revision to_;
  const bool rewritten_;
  const size_t max_bytes_;

  ChangedKeys keys_;
  std::optional<KeptDiffKeys> kept_;  // instead, for a compacted revision
  size_t absent_ = 0;  // consecutive keys that exist at neither revision
  std::vector<DiffRow> rows_;
  size_t row_bytes_ = 0;
};

}  // namespace strata::engine
