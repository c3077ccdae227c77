#pragma once

#include <algorithm>
#include <vector>

#include "engine/index/key_record.h"
#include "engine/key_value.h"

namespace strata::node::repair {

// An empty store has revision 1, so its first write gets revision 2.
inline constexpr engine::ChangeId kFirstChange = {Revision(2), 0};
inline constexpr engine::ChangeId kNoEnd = {Revision(INT64_MAX), 0};

// The changes in [begin, end).
struct ChangeRange {
  Revision last() const { return end.sub == 0 ? end.main - 1 : end.main; }

  engine::ChangeId begin;
  engine::ChangeId end;
};
using ChangeRanges = std::vector<ChangeRange>;  // in order

// Whether any change from `first` to `last`, inclusive, is in one of `ranges`.
inline bool Overlaps(const ChangeRanges& ranges, engine::ChangeId first,
                     engine::ChangeId last) {
  const auto at =
      std::ranges::upper_bound(ranges, first, {}, &ChangeRange::end);
  return at != ranges.end() && at->begin <= last;
}
inline bool Overlaps(const ChangeRanges& ranges, Revision revision) {
  return Overlaps(ranges, {revision, 0}, engine::EndOf(revision));
}

// Parses the ID of a change from a key of the key table, or returns `otherwise`
// if the key is not valid. The bounds of a damaged range (a Gap) may be invalid
// keys, such as the empty one.
inline engine::ChangeId ChangeAt(std::string_view key,
                                 engine::ChangeId otherwise) {
  engine::ChangeId id;
  bool tombstone = false;
  return engine::ParseRevisionKey(key.substr(0, engine::RevisionKey::kBytes),
                                  &id, &tombstone)
             ? id
             : otherwise;
}

}  // namespace strata::node::repair
