#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/status.h"
#include "library/db/session_lease.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

// What every undo and revert does about locks, leases, deadlines and gaps.
namespace strata::undo {

// By key, in nanoseconds since 1970. A key without a deadline is missing.
using Deadlines = std::map<std::string, int64_t>;
StatusOr<Deadlines> DeadlinesIn(const StatusOr<ReadView>& view,
                                const std::vector<std::string>& keys);

StatusOr<bool> HasLease(const Db& db, int64_t id);

// Neither an undo nor a revert writes the key of a lock. Deleting it would let
// a second client take the lock while the first still works. Restoring it would
// block the lock for a client that has released it.
//
// Unlike api::IsLock, this includes the elections of etcd's clients, and so
// also data that is named like them. `kv` may be null.
inline bool MayBeLock(const KeyValue* kv) {
  return kv != nullptr && api::IsNamedAfter(kv->key, kv->lease);
}

inline const KeyValue* OrNull(const std::optional<Record>& record) {
  return record ? &**record : nullptr;
}

// Turns the two states of each key into a change, and keeps the keys' order.
// Used by one thread.
class KeyRules {
 public:
  using ReadDeadlines =
      std::function<StatusOr<Deadlines>(const std::vector<std::string>& keys)>;
  struct Options {
    const Db* store = nullptr;  // that is written
    ReadDeadlines past_deadlines = nullptr;
    ReadDeadlines present_deadlines = nullptr;
    bool keep_new = false;
    // The time to which the undo goes back, in nanoseconds since 1970, or 0 if
    // the user has chosen a revision.
    int64_t past_time = 0;
    std::function<Status(Change)> add = nullptr;
  };
  explicit KeyRules(Options options) : options_(std::move(options)) {}

  // `past` or `now` is null if the key is absent in that state.
  Status Add(const KeyValue* past, const KeyValue* now);
  Status AddGap(const HistoryGap& gap);
  // Changes are buffered, so that one call reads the deadlines of many keys.
  // This passes the remaining ones to `add`. Call it after the last key.
  Status Flush();

 private:
  struct Candidate {
    Change change = {};
    bool same = false;  // at most the deadline differs
  };

  Action NewKeyAction() const {
    return options_.keep_new ? Action::kKeep : Action::kDelete;
  }
  StatusOr<bool> LeaseExists(int64_t id);
  Status Queue(Candidate candidate);

  const Options options_;
  std::vector<Candidate> batch_;
  size_t batch_bytes_ = 0;
  std::unordered_map<int64_t, bool> leases_;
};

}  // namespace strata::undo
