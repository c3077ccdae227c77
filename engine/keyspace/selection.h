#ifndef STRATA_ENGINE_KEYSPACE_SELECTION_H_
#define STRATA_ENGINE_KEYSPACE_SELECTION_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/sorted_keys.h"
#include "engine/requests.h"

namespace strata {

// Whether the request's filters let the key pass.
bool Passes(const RangeRequest& request, const KeyState& key);
// Fails if `at` is compacted or is after `current`, the newest revision.
Status CheckRevision(Revision at, Revision current, Revision compacted);
// If the view has to copy values, returns `state` with a private view, so that
// the copies are freed with the result.
std::shared_ptr<const ReadState> ForOneRange(
    std::shared_ptr<const ReadState> state);

// The keys that a range takes, and how many there are. Finds them a bounded
// number at a time and gives the lock back in between. All that exists at the
// pinned revision stays in the pinned state; but a compaction past that
// revision removes it from the index, and then the range fails.
//
// Used by one thread, for one range. Both arguments must outlive it.
class Selection {
 public:
  Selection(const Keyspace& keyspace, const RangeRequest& request);

  // Call once, before any other method. `current`: see ReadRange.
  Status Find(std::optional<Revision> current);

  Revision current() const { return current_; }
  // The number of keys in the range, before limit and filters.
  uint64_t count() const { return count_; }
  // Returns the keys found, in the requested order, possibly more than the
  // limit. `matches` is set to their total number. Call once.
  std::vector<KeyState> TakeKeys(uint64_t* matches);
  std::shared_ptr<const ReadState> TakeState() { return std::move(state_); }

 private:
  bool full() const { return taken_ + found_.size() >= take_; }
  Status Pin(std::optional<Revision> current) REQUIRES_SHARED(keyspace_.lock);
  KeyIndex::Cursor Start() const REQUIRES_SHARED(keyspace_.lock);
  // False when nothing is left to look at.
  StatusOr<bool> TakeChunk() REQUIRES_SHARED(keyspace_.lock);
  Status SortChunk();

  const Keyspace& keyspace_;
  const RangeRequest& request_;
  const bool reverse_;
  // Keys wanted; with this many found the rest matters only for the count.
  const size_t take_;

  // Pinned when the range begins.
  std::shared_ptr<const ReadState> state_;
  Revision current_;
  Revision at_;
  // Whether count_ is known without looking at every key.
  bool counted_ = false;
  uint64_t count_ = 0;

  std::vector<KeyState> found_;
  // If the requested order is not the walk's, found_ holds one chunk's keys
  // until they move here; taken_ counts the keys of earlier chunks.
  std::optional<SortedKeys> sorted_;
  size_t taken_ = 0;

  bool started_ = false;
  std::string resume_;  // the last key looked at
};

}  // namespace strata

#endif  // STRATA_ENGINE_KEYSPACE_SELECTION_H_
