#ifndef STRATA_DB_UNDO_APPLIER_H_
#define STRATA_DB_UNDO_APPLIER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "db/undo/change.h"
#include "strata/record.h"

// Writes the plan of an undo, for Db::Undo and for `stratactl undo`.
namespace strata::undo {

// The outcome of a change.
enum class Fate : uint8_t {
  kPending,
  kWritten,   // or the key was already as planned
  kConflict,  // the key has changed since the plan was made
  // The key may have been written and deleted again, and the history that would
  // show it has been compacted. Counts as a conflict.
  kUnknown,
  kTooLarge,  // for the server or the client, even in a transaction of its own
  kLeaseGone,
  kExpired,  // the past version's deadline has passed
};

// One plan, and the store that it is written to. Used by one thread.
class Job {
 public:
  virtual ~Job() = default;

  // The next change from the checkpoint on, or none at the end.
  virtual StatusOr<std::optional<Change>> Next() = 0;
  // The Checkpoint::next that follows that change.
  virtual uint64_t position() const = 0;
  virtual void Report(const Change& change, Fate fate) = 0;
  virtual Status Save(const Checkpoint& checkpoint) = 0;

  // Sent at most once; after an outage it may or may not have been applied.
  virtual StatusOr<TxnResult> Txn(const TxnRequest& request) = 0;
  // These three read the current state.
  virtual StatusOr<std::optional<Record>> Get(const std::string& key) = 0;
  virtual StatusOr<bool> HasDeadline(const std::string& key) = 0;
  virtual StatusOr<bool> HasLease(int64_t id) = 0;
};

struct ApplyOptions {
  const Loop* clock = nullptr;
  // Of a transaction. They shrink until the store accepts it.
  size_t max_ops = 0;
  size_t max_bytes = 0;
  Checkpoint checkpoint = {};

  // The rest is for a plan that outlasts errors and crashes.
  bool resumed = false;  // the first transaction may have been applied already
  // Waits before another attempt, or returns false. `first`: the previous step
  // succeeded.
  std::function<bool(const Status& error, bool first)> retry = nullptr;
  // Adds those of `keys` that were written after a revision. Returns false if
  // that history has been compacted.
  std::function<StatusOr<bool>(const std::vector<std::string>& keys,
                               int64_t after, std::set<std::string>* written)>
      find_written = nullptr;
};

// Writes the remaining changes, each only if its key is still in the state that
// the plan recorded. After each transaction it reports the fates, in the plan's
// order, and then saves a checkpoint.
Status ApplyChanges(Job* job, const ApplyOptions& options);

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_APPLIER_H_
