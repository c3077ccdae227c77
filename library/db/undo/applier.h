#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

// Writes the plan of an undo key by key, for Db::Undo and for `stratactl undo`.
namespace strata::undo {

// Supplies the changes of one plan, and receives their outcomes. Used by one
// thread.
class Job {
 public:
  virtual ~Job() = default;

  // The next change from the checkpoint on, or none at the end.
  virtual StatusOr<std::optional<Change>> Next() = 0;
  // The Checkpoint::next that follows that change.
  virtual uint64_t position() const = 0;
  virtual void Report(const Change& change, Fate fate) = 0;
  virtual Status Save(const Checkpoint& checkpoint) = 0;
  // Is called for a change whose key has changed since the plan was made. It
  // may adapt the change to the key's new state, and return kPending to try
  // again.
  virtual StatusOr<Fate> Reconsider(Change* /*change*/) {
    return Fate::kConflict;
  }
};

struct ApplyOptions {
  // The limits of one transaction. They are lowered if the store refuses one.
  size_t max_ops = 0;
  size_t max_bytes = 0;
  size_t max_change_bytes = SIZE_MAX;  // a larger one is Fate::kTooLarge
  Checkpoint checkpoint = {};
  // Once a key could not be written, no further key is deleted. The value that
  // has stayed may still refer to a key that the plan would delete.
  bool deletes_depend = false;
  // The revision whose values are restored, and the one at which the plan was
  // made. With them, each transaction is preceded by a PurgeCheck. Both are 0
  // if the values come from elsewhere, such as an archive.
  Revision past = {};
  Revision planned = {};

  // The rest is for a plan that outlasts errors and crashes.
  bool resumed = false;  // the first transaction may have been applied already
  // With `resumed`: the earlier process did not know Change::alone, so its last
  // transaction may have had several such changes.
  bool resumes_larger_batch = false;
  // Is called after an error. It waits and returns true for another attempt, or
  // returns false. `first` is false if the previous attempt has failed too.
  std::function<bool(const Status& error, bool first)> retry = nullptr;
  // Adds those of `keys` that were written after a revision. Returns false if
  // that history has been compacted.
  std::function<StatusOr<bool>(const std::vector<std::string>& keys,
                               int64_t after, std::set<std::string>* written)>
      find_written = nullptr;
};

// Reads the key. kPending if it is still as the plan saw it, and otherwise
// kWritten or kConflict.
StatusOr<Fate> CurrentFate(Db* db, const Change& change);

// Writes the remaining changes, each only if its key is still in the state that
// the plan recorded. After each transaction it reports the fates, in the plan's
// order, and then saves a checkpoint.
Status ApplyChanges(Db* db, Job* job, const ApplyOptions& options);

}  // namespace strata::undo
