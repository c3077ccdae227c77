#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/arena.h"
#include "engine/index/key_cursor.h"
#include "engine/read/keyspace.h"
#include "engine/read/sorted_keys.h"
#include "engine/requests.h"

namespace strata::engine {

// Whether the request's filters let the key pass.
bool Passes(const RangeRequest& request, const KeyState& key);
// What the index knows of a key: all but its name, value and lease.
inline KeyValue WithoutValue(const KeyState& key) {
  return {.create_revision = key.create_revision,
          .mod_revision = key.id.main,
          .version = key.version};
}
// Fails if `at` is compacted or is after `current`, the newest revision.
Status CheckRevision(Revision at, Revision current, Revision compacted);
// If the view has to copy values, returns `state` with a private view, so that
// the copies are freed with the result.
std::shared_ptr<const ReadState> ForOneRange(
    std::shared_ptr<const ReadState> state);

// The state of the store that a read sees.
struct ReadPoint {
  // Overrides the newest revision. Empty: the published one.
  std::optional<Revision> current = {};
  // If nonzero, only the first `changes` changes of `current` are seen.
  uint32_t changes = 0;
  // If the caller holds a HistoryPins::Pin, its compacted revision.
  std::optional<Revision> compacted = {};

  // A read with `current` is part of a transaction, which must not fail because
  // the index is being rebuilt.
  DamageRecovery::Wait wait() const {
    return current.has_value() ? DamageRecovery::Wait::kAlways
                               : DamageRecovery::Wait::kIfShort;
  }
};

// The keys that a range takes, and how many there are. Finds them a bounded
// number at a time and releases the lock in between. A compaction that is
// applied during the walk waits for it, so a walk that has begun never fails
// with "compacted".
//
// Used by one thread at a time, for one range. The keyspace and the request
// must outlive it.
class Selection {
 public:
  Selection(const Keyspace& keyspace, const RangeRequest& request,
            const ReadPoint& point);

  // Has the first keys' rows copied from the index, where it has them. Call
  // before Step. REQUIRES: TakeKeys is called only once
  void CopyRows() { copies_rows_ = request_.sort_target == SortTarget::kKey; }
  // The encoded KeyValue of the `i`th key; empty if it was not copied.
  std::string_view row(size_t i) const {
    return i < rows_.size() ? rows_[i] : std::string_view();
  }
  // Owns the rows, and is shared with the results. May be null.
  const std::shared_ptr<Arena>& row_bytes() const { return row_bytes_; }

  // Continues the walk, and subtracts from `*work` one unit for each index
  // entry. Returns true when the walk is complete, false when `*work` is used
  // up. Call before any other method.
  StatusOr<bool> Step(size_t* work);

  Revision current() const { return current_; }
  // The number of keys in the range, before limit and filters.
  uint64_t count() const { return count_; }
  // Returns the keys found, in the requested order, possibly more than the
  // limit. `matches` is set to their total number. Call once, after the walk;
  // or after each step if the range has no limit and is in key order.
  std::vector<KeyState> TakeKeys(uint64_t* matches);
  const std::shared_ptr<const ReadState>& state() const { return state_; }
  // An estimate of the memory that holds the keys found.
  uint64_t memory_bytes() const;

 private:
  // Whether the keys found are the result, and show that there are more. The
  // first key is returned whatever its size.
  bool full() const {
    return taken_ + found_.size() >= take_ ||
           (least_bytes_ > request_.max_bytes && found_.size() > 1);
  }
  // The last change that the range sees.
  ChangeId last_change() const;
  // One hold of the lock. Returns whether it has taken a chunk.
  StatusOr<bool> Advance(bool first_step, size_t* work);
  Status Begin() REQUIRES_SHARED(keyspace_.lock);
  std::string_view Start() const;
  // False when nothing is left to look at. Changes nothing if it fails.
  StatusOr<bool> TakeChunk(size_t* work) REQUIRES_SHARED(keyspace_.lock);
  // Like TakeChunk, for the count after the walk.
  StatusOr<bool> CountChunk(size_t* work) REQUIRES_SHARED(keyspace_.lock);
  // Returns the number of keys looked at, which is less than `keys` at the end.
  StatusOr<size_t> Walk(size_t keys) REQUIRES_SHARED(keyspace_.lock);
  void Take(const KeyRecord& record);
  Status SortChunk();

  const Keyspace& keyspace_;
  const RangeRequest& request_;
  const ReadPoint point_;
  const bool reverse_;
  // Keys wanted; with this many found the rest matters only for the count.
  const size_t take_;
  // No key that last changed before this passes the filters.
  const Revision changed_since_;

  // Pinned when the range begins.
  std::shared_ptr<const ReadState> state_;
  Revision current_;
  Revision at_;
  // Whether count_ was known at the start. If not, the walk counts. If that
  // leaves out keys, the index counts afterwards.
  bool counted_ = false;
  bool counting_ = false;
  uint64_t count_ = 0;

  std::vector<KeyState> found_;
  // A lower bound of their size; 0 if max_bytes cannot end the walk.
  uint64_t least_bytes_ = 0;
  bool copies_rows_ = false;
  std::vector<std::string_view> rows_;
  std::shared_ptr<Arena> row_bytes_;
  size_t copied_bytes_ = 0;
  bool has_large_ = false;  // a record had a value above kSmallValueBytes
  // If the requested order is not the walk's, found_ holds one chunk's keys
  // until they move here; taken_ counts the keys of earlier chunks.
  std::optional<SortedKeys> sorted_;
  size_t taken_ = 0;

  bool started_ = false;
  bool done_ = false;
  std::optional<HistoryPins::Pin> pin_;  // held between chunks
  std::string resume_;                   // where the next chunk seeks
};

}  // namespace strata::engine
