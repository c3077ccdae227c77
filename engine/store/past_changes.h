#ifndef STRATA_ENGINE_STORE_PAST_CHANGES_H_
#define STRATA_ENGINE_STORE_PAST_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/stamp.h"
#include "engine/store/change_reader.h"
#include "engine/store/kept_listing.h"
#include "engine/store/store.h"

// Db's History and Changes on a store, for the library and the server.
namespace strata::engine {

// Valid during the call that receives it.
struct PastChange {
  bool is_delete = false;
  KeyValue kv = {};  // of a delete: the key and mod_revision
  std::optional<KeyValue> prev = std::nullopt;
  Stamp stamp = {};
  std::optional<Timestamp> deadline = std::nullopt;  // as in WatchedChange
};
// Returns false to refuse the change, which ends the read.
using TakeChange = std::function<bool(const PastChange&)>;

// Reads at most `max` changes of `key` at or before `at` (0: now), the newest
// first. Returns the revision at which the rest begins, or 0 if there certainly
// is none. OutOfRange if `at` cannot be read.
StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take);

// OK if the changes of `range` after that revision are recent or kept.
Status CheckChangesAfter(const Store& store, const KeyRange& range,
                         Revision after);

// Reads the changes of a range in the order in which they were applied. Holds
// nothing of the store between two reads. Used by one thread at a time.
class PastChanges {
 public:
  // It is the same on all members.
  struct Position {
    Revision after = {};  // all revisions up to this one are read
    uint64_t taken = 0;   // and this many of the range's changes in the next
  };

  PastChanges(const KeyRange& range, bool prev_kv, Position start);

  // Examines a bounded number of changes, or one revision, up to `until`. It
  // may find none. OutOfRange if the position is compacted, and not kept.
  // REQUIRES: position().after < until <= store.revision()
  Status ReadSome(const Store& store, Revision until, const TakeChange& take);
  const Position& position() const { return position_; }

 private:
  Status ReadRecent(const Store& store, const PinnedReader& pinned,
                    Revision until, const TakeChange& take);
  Status ReadKept(const PinnedReader& pinned, Revision until,
                  const TakeChange& take);

  const std::string key_;
  const std::string end_;
  const bool prev_kv_;
  Position position_;
  ChangeReader reader_;
  std::optional<KeptChanges> kept_;  // while the position is compacted
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_PAST_CHANGES_H_
