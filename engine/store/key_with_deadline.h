#ifndef STRATA_ENGINE_STORE_KEY_WITH_DEADLINE_H_
#define STRATA_ENGINE_STORE_KEY_WITH_DEADLINE_H_

#include <optional>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "engine/store/store.h"

namespace strata::engine {

struct RangeWithDeadline {
  RangeResult range;  // of one key
  std::optional<Timestamp> deadline;
};

// Reads a key and its deadline at the same revision; 0: the current one.
inline StatusOr<RangeWithDeadline> ReadKeyWithDeadline(const Store& store,
                                                       std::string_view key,
                                                       Revision revision) {
  const bool current = revision <= Revision();
  for (;;) {
    ASSIGN_OR_RETURN(RangeResult range, store.Range({.range = {.key = key},
                                                     .revision = revision}));
    const auto deadline =
        store.ReadDeadline(key, current ? range.revision : revision);
    if (deadline.ok()) return RangeWithDeadline{std::move(range), *deadline};
    // A write and a compaction may have come between the two reads.
    if (!current || deadline.status().reason() != Reason::kCompacted) {
      return deadline.status();
    }
  }
}

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_KEY_WITH_DEADLINE_H_
