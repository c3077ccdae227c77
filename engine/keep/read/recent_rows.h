#ifndef STRATA_ENGINE_KEEP_READ_RECENT_ROWS_H_
#define STRATA_ENGINE_KEEP_READ_RECENT_ROWS_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keep/state/kept_state.h"
#include "engine/keep/version_reader.h"
#include "engine/keyspace/stamps.h"

namespace strata::engine {

class Deadlines;  // engine/store/deadlines.h

// Reads single changes of the index and the key table, from KeptState::intact
// on, whether or not they are compacted. It leaves damage to its caller, so
// background work can use it too. Used by one thread; the arguments outlive it.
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
  // Adds the keys that were created up to `at`, and exist then or at the intact
  // revision, whichever is later. It ends the page after about `live_max`
  // keys, counting younger ones. Returns how many it has looked at.
  StatusOr<size_t> ListAt(Revision at, size_t live_max,
                          keep::KeyPage* page) const;
  // The key from which on that looks at about `count` keys, or else the first.
  StatusOr<std::string> KeyFromEnd(Revision at, const KeyBounds& span,
                                   size_t count) const;
  // The last change up to `at`, which may be a delete.
  StatusOr<std::optional<KeyState>> Last(std::string_view key,
                                         ChangeId at) const;
  // Nothing if the key did not exist.
  StatusOr<std::optional<KeyState>> RecordAt(std::string_view key,
                                             Revision at) const;

  // Both results are valid until the next call of the same method. The first is
  // Reason::kCompacted if another program has erased a compacted row.
  StatusOr<KeyValue> Value(const KeyState& put);
  StatusOr<Stamp> StampOf(Revision revision);
  // Of the key's record at that revision, in milliseconds since 1970; 0: none.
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

#endif  // STRATA_ENGINE_KEEP_READ_RECENT_ROWS_H_
