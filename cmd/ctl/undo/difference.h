#ifndef STRATA_CMD_CTL_UNDO_DIFFERENCE_H_
#define STRATA_CMD_CTL_UNDO_DIFFERENCE_H_

#include <cstdint>
#include <functional>

#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "cmd/ctl/undo/key_source.h"
#include "cmd/ctl/undo/selection.h"

namespace strata::ctl::undo {

struct DifferenceOptions {
  State past = {};
  State now = {};
  bool keep_new = false;
  // Gets each selected key in both states; null where it is absent. An error
  // ends the comparison.
  std::function<Status(const KeyValue* past, const KeyValue* now)> inspect =
      nullptr;
  std::function<StatusOr<bool>(int64_t lease)> has_lease = nullptr;
};

// Calls `add`, in key order, with the changes that take the selected keys from
// their present state back to the past one.
Status FindDifference(const Selection& selection,
                      const DifferenceOptions& options,
                      const std::function<Status(Change)>& add);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_DIFFERENCE_H_
