#ifndef STRATA_CMD_CTL_UNDO_APPLY_H_
#define STRATA_CMD_CTL_UNDO_APPLY_H_

#include <cstdint>
#include <functional>

#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "cmd/ctl/undo/cluster.h"
#include "cmd/ctl/undo/plan.h"

namespace strata::ctl::undo {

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

// Writes the remaining changes of `plan`, each only if its key is still in the
// state that the plan recorded, and saves a checkpoint after each transaction.
// Calls `report` with each write's fate before that checkpoint. After an error
// or a crash, another call continues.
Status ApplyPlan(Cluster* cluster, Plan* plan,
                 const std::function<void(const Change&, Fate)>& report);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_APPLY_H_
