#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "engine/history/read/past_range.h"
#include "engine/store/pinned_reader.h"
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
  const auto reader = store.Pin();
  if (revision <= Revision()) revision = reader->revision();
  RangeWithDeadline found;
  ASSIGN_OR_RETURN(found.range, ReadPastRange(*reader, {.range = {.key = key},
                                                        .revision = revision}));
  ASSIGN_OR_RETURN(found.deadline, ReadPastDeadline(*reader, key, revision));
  return found;
}

}  // namespace strata::engine
