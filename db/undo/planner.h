#ifndef STRATA_DB_UNDO_PLANNER_H_
#define STRATA_DB_UNDO_PLANNER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "db/gaps.h"
#include "db/undo/change.h"

// Decides what an undo writes, for Db::Undo and for `stratactl undo`.
namespace strata::undo {

// By key, in nanoseconds since 1970. A key without a deadline is missing.
using Deadlines = std::map<std::string, int64_t>;
// Takes both states of a key; null in the one that lacks it.
using VisitKey =
    std::function<Status(const KeyValue* past, const KeyValue* now)>;

// A past and a present state, which may come from different stores.
struct Comparison {
  using ReadDeadlines =
      std::function<StatusOr<Deadlines>(const std::vector<std::string>& keys)>;

  api::GapSource gaps = nullptr;        // of the past
  api::ChangeLister changes = nullptr;  // if one store has both states
  // Visits, in order, at least the keys that were written in between.
  std::function<Status(const api::KeyBounds&, const VisitKey&)> visit = nullptr;
  // The same for one key, with two gets. Those also find the versions that
  // History lists in a gap.
  std::function<Status(const std::string& key, const VisitKey&)> visit_one =
      nullptr;
  ReadDeadlines past_deadlines = nullptr;
  ReadDeadlines present_deadlines = nullptr;
  std::function<StatusOr<bool>(int64_t lease)> has_lease = nullptr;

  bool keep_new = false;
  int64_t wall_time = 0;  // nanoseconds since 1970; for deadlines
  int64_t past_time = 0;  // likewise, if the past was chosen by a time
};

// Calls `add`, in key order, with the changes that take the keys of the sorted
// `ranges` back to the past. Each gap in the history is one Action::kUnknown.
// Reason::kCompacted if none of the keys was kept.
Status PlanChanges(const Comparison& states,
                   std::span<const api::KeyBounds> ranges,
                   const std::function<Status(Change)>& add);

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_PLANNER_H_
