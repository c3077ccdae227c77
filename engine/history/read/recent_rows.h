#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/history/state/kept_state.h"
#include "engine/history/version_reader.h"
#include "engine/read/stamps.h"

namespace strata::engine {

class Deadlines;  // engine/store/deadlines.h

// Reads single changes from the index and the key table. It can read all
// revisions from KeptState::intact on, even compacted ones, because their rows
// have not been erased yet. It returns an error for damage without waiting for
// a rebuild of the index, so background work can use it too. Used by one
// thread; the arguments outlive it.
class RecentRows {
 public:
  // `cache` is as for StampReader.
  RecentRows(const Keyspace* keyspace, const Deadlines* deadlines,
             const KeptState* kept, keep::BlockCache* cache = nullptr)
      : keyspace_(*keyspace),
        deadlines_(*deadlines),
        kept_(*kept),
        cache_(cache) {}

  // The first `max` keys that may have a change from `since` on.
  StatusOr<std::vector<std::string>> Keys(const KeyBounds& span, Revision since,
                                          size_t max) const;
  // Adds to `page` the keys that were created at or before `at`, and that exist
  // at `at` or at KeptState::intact, whichever is later. It ends the page after
  // about `live_max` existing keys, including those that were created later.
  // Returns how many keys it has examined.
  StatusOr<size_t> ListAt(Revision at, size_t live_max,
                          keep::KeyPage* page) const;
  // Returns the key that is `count` keys before the end of `span` in the index,
  // or the span's beginning if it has fewer.
  StatusOr<std::string> KeyFromEnd(Revision at, const KeyBounds& span,
                                   size_t count) const;
  // Returns the key's last change at or before `at`, which may be a delete.
  StatusOr<std::optional<KeyState>> Last(std::string_view key,
                                         ChangeId at) const;
  // Returns the key's record at `at` or at KeptState::intact, whichever is
  // later. Returns nothing if the key did not exist then.
  StatusOr<std::optional<KeyState>> RecordAt(std::string_view key,
                                             Revision at) const;

  // The results of these two are valid until the next call of the same method.
  // Value fails with Reason::kCompacted if another program has erased a
  // compacted row.
  StatusOr<KeyValue> Value(const KeyState& put);
  StatusOr<Stamp> StampOf(Revision revision);
  // Returns the deadline of the key's record at that revision, in milliseconds
  // since 1970, or 0 if it has none.
  StatusOr<int64_t> DeadlineAt(std::string_view key, Revision revision) const;

 private:
  const Keyspace& keyspace_;
  const Deadlines& deadlines_;
  const KeptState& kept_;
  keep::BlockCache* const cache_;
  std::shared_ptr<const ReadState> value_owner_;
  std::optional<StampReader> stamps_;
};

}  // namespace strata::engine
