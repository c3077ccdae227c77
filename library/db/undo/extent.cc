#include "library/db/undo/extent.h"

#include <algorithm>
#include <string>
#include <vector>

#include "library/db/reads.h"
#include "library/db/unprefixed.h"

namespace strata::undo {
namespace {

// Revisions that are at most this far apart are read in one call. Reading the
// revisions between them costs about as much as another call.
constexpr int64_t kSharedReadRevisions = 32;

// Returns how many of the revisions, from the newest on, are not compacted.
// Those revisions have lost no change, because a purge also compacts. Usually
// none of the revisions is compacted, so the search begins with the oldest.
StatusOr<size_t> CountRecent(const Db& db, const std::string& key,
                             std::span<const Extent> extents) {
  size_t low = 0;
  size_t high = extents.size();
  for (size_t at = high - 1; low < high; at = low + (high - low) / 2) {
    const Status read = api::CheckReadable(db, key, extents[at].revision - 1);
    if (read.reason() == Reason::kCompacted) {
      high = at;
      continue;
    }
    RETURN_IF_ERROR(read);
    low = at + 1;
  }
  return low;
}

// Counts the changes of all keys in some neighboring revisions. A compacted
// revision has lost no change if its changes are numbered 1 to n, and the n-th
// is marked as the revision's last.
Status MeasureNeighbors(Db* db, ChangesOptions all, std::span<Extent> extents) {
  all.after = extents.back().revision - 1;
  all.until = extents.front().revision;
  std::vector<uint32_t> counts(extents.size());
  std::vector<bool> proven(extents.size());
  ChangeIterator changes = db->Changes(all);
  size_t at = extents.size() - 1;
  for (const WatchedChange& change : changes) {
    while (at > 0 && extents[at].revision < change.kv->mod_revision) --at;
    if (extents[at].revision != change.kv->mod_revision) continue;
    proven[at] = ++counts[at] == change.sequence && change.ends_revision;
  }
  RETURN_IF_ERROR(changes.status());
  for (size_t i = 0; i < extents.size(); ++i) {
    extents[i].may_have_more |= counts[i] > extents[i].selected;
    extents[i].lacks_changes |= all.skip_gaps && !proven[i];
  }
  return Status::Ok();
}

Status MeasureEach(Db* db, const ChangesOptions& all,
                   std::span<Extent> extents) {
  const auto are_apart = [](const Extent& newer, const Extent& older) {
    return newer.revision > older.revision + kSharedReadRevisions;
  };
  while (!extents.empty()) {
    const auto last = std::ranges::adjacent_find(extents, are_apart);
    const size_t count =
        last == extents.end() ? extents.size() : last - extents.begin() + 1;
    const Status read = MeasureNeighbors(db, all, extents.first(count));
    if (read.code() == Code::kPermissionDenied) break;
    RETURN_IF_ERROR(read);
    extents = extents.subspan(count);
  }
  // Revisions remain unmeasured only if the user may not read all keys. Assume
  // the worst for them.
  for (Extent& extent : extents) {
    extent.may_have_more = true;
    extent.lacks_changes |= all.skip_gaps;
  }
  return Status::Ok();
}

}  // namespace

Status MeasureRevisions(Db* db, const RevertOptions& options,
                        std::span<Extent> extents) {
  if (extents.empty()) return Status::Ok();
  const std::string prefix(options.prefix.value_or(""));
  ASSIGN_OR_RETURN(const size_t recent,
                   CountRecent(*db, prefix + '\0', extents));
  const api::Unprefixed store = api::Unprefixed::Of(db);
  // Without a prefix, stay with `db`: it may have a timeout of its own.
  Db* const whole = store.prefix.empty() ? db : store.db;
  ChangesOptions all = {
      .by = options.made_by, .user = options.user, .keys_only = true};
  if (!prefix.empty() || !store.prefix.empty())
    RETURN_IF_ERROR(MeasureEach(whole, all, extents.first(recent)));
  // Only a read with prev_kv sets WatchedChange::ends_revision.
  all.prev_kv = all.skip_gaps = true;
  return MeasureEach(whole, all, extents.subspan(recent));
}

}  // namespace strata::undo
