#ifndef STRATA_CMD_CTL_UNDO_DIFFERENCE_H_
#define STRATA_CMD_CTL_UNDO_DIFFERENCE_H_

#include <cstdint>
#include <functional>

#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "cmd/ctl/undo/key_source.h"
#include "cmd/ctl/undo/selection.h"
#include "strata/diff.h"

namespace strata::ctl::undo {

struct DifferenceOptions {
  State past = {};
  State now = {};
  bool keep_new = false;
  int64_t wall_time = 0;  // nanoseconds since 1970; for deadlines
  int64_t past_time = 0;  // likewise, if `past` was chosen by a time
  // Lists the keys that were written between the states, if one server has
  // both. Without it, or if it is Unimplemented, all keys are read twice.
  std::function<DiffIterator(const Interval&)> server_diff = nullptr;
  api::ChangeLister server_changes = nullptr;  // likewise; see ForEachPart
  // Gets each selected key that is read, in both states; null where it is
  // absent. An error ends the comparison.
  std::function<Status(const KeyValue* past, const KeyValue* now)> inspect =
      nullptr;
  std::function<StatusOr<bool>(int64_t lease)> has_lease = nullptr;
};

// Runs PlanChanges (db/undo/planner.h) on the selected keys.
Status FindDifference(const Selection& selection,
                      const DifferenceOptions& options,
                      const std::function<Status(Change)>& add);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_DIFFERENCE_H_
