#ifndef STRATA_DB_UNDO_PLANNER_H_
#define STRATA_DB_UNDO_PLANNER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "db/undo/change.h"
#include "engine/key_bounds.h"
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

// Notices a purge while a plan of one store waited for its confirmation.
class PurgeCheck {
 public:
  // The revisions are those of the Comparison.
  PurgeCheck(Db* db, Revision past, Revision present)
      : db_(*db), past_(past), present_(present) {}

  // Takes each key that the plan puts. Aborted if its past value was purged.
  Status Check(const std::string& key);

 private:
  Db& db_;
  const Revision past_;
  const Revision present_;
  std::optional<bool> compacted_;  // since the plan, as any purge would have
};

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_PLANNER_H_
