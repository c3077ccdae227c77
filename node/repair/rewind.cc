#include "node/repair/rewind.h"

#include <algorithm>

#include "base/crc32c.h"

namespace strata::node::repair {

StatusOr<std::optional<LogPlace>> FindPlace(Revision wanted, Revision compacted,
                                            Attempt* attempt) {
  wanted = std::max(wanted, compacted);
  const auto find = [&] {
    std::optional<LogPlace> best;
    for (const LogPlace& place : attempt->places.all()) {
      if (best && place.revision > std::max(wanted, best->revision)) break;
      if (place.revision >= compacted && attempt->log.ResumesAfter(place.index))
        best = place;
    }
    return best;
  };
  if (const auto best = find(); best && best->revision <= wanted) return best;
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  RETURN_IF_ERROR(attempt->places.AddByTime(attempt->log, *view, wanted));
  return find();
}

Status RewoundRows::TakeAfter(Revision revision, Draft* draft) {
  return draft->Scan(
      engine::Table::kKey,
      engine::RevisionKey({revision + 1, 0}, /*tombstone=*/false).view(),
      [&](std::string_view key, std::string_view row) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(row));
        const bool is_lost = kv.value == kLostValue;
        rows_.push_back({ChangeAt(key, kNoEnd),
                         crc32c::Value(is_lost ? kv.key : row), is_lost});
        RETURN_IF_ERROR(draft->Erase(engine::Table::kKey, key));
        return true;
      });
}

StatusOr<RewoundRows::Check> RewoundRows::Compare(
    const engine::Store& store) const {
  const Revision revision = store.revision();
  const auto first = std::ranges::lower_bound(
      rows_, engine::ChangeId{revision, 0}, {}, &Sum::id);
  const auto end =
      std::ranges::upper_bound(rows_, engine::EndOf(revision), {}, &Sum::id);
  if (first == end) return Check::kUnproved;
  ASSIGN_OR_RETURN(
      const engine::ChangeList made,
      store.ReadChanges(
          {.from = revision, .end = revision + 1, .unstamped = true}));
  bool whole = end - first == std::ssize(made.changes);
  for (auto at = first; at != end; ++at) {
    const Sum& row = *at;
    if (row.id.sub >= made.changes.size()) return Check::kDifferent;
    const std::string_view bytes = made.changes[row.id.sub].kv;
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(bytes));
    if (crc32c::Value(row.is_lost ? kv.key : bytes) != row.crc)
      return Check::kDifferent;
    whole &= !row.is_lost;
  }
  return whole ? Check::kSame : Check::kUnproved;
}

}  // namespace strata::node::repair
