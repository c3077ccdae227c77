#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

// Compares a past with the present, for Db::Undo and for `stratactl undo`.
namespace strata::undo {

// A store at one revision.
struct State {
  Db* db = nullptr;
  Revision revision = {};
};

struct Comparison {
  State past = {};  // its store may be another one, such as an archive
  State present = {};
  bool keep_new = false;
  int64_t past_time = 0;  // nanoseconds since 1970, if a time chose the past
  // Gets both states of at least each key that differs; null where it is
  // absent. False leaves the key out.
  std::function<StatusOr<bool>(const KeyValue* past, const KeyValue* now)>
      select = nullptr;
};

// Calls `add`, in key order, with the changes that take the keys of the sorted
// `ranges` back to the past. Each gap in the history is one Action::kUnknown.
// Returns the ranges on whose present the plan depends, or Reason::kCompacted
// if none of the keys was kept.
StatusOr<std::vector<KeyBounds>> PlanChanges(
    const Comparison& states, std::span<const KeyBounds> ranges,
    const std::function<Status(Change)>& add);

}  // namespace strata::undo
