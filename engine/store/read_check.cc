#include "engine/store/read_check.h"

#include <cstdint>

#include "engine/index/merge_cursor.h"
#include "engine/store/compare.h"
#include "engine/store/compare_sweep.h"
#include "engine/store/own_compares.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {
namespace {

// Finds deletes too, unless a compaction has erased their tombstones.
StatusOr<bool> MayHaveChanged(const KeyIndex& index, const KeyRange& range,
                              Revision since) {
  if (index.swept().revision > since) return true;
  MergeCursor changed(index.LayersBetween(since + 1, index.newest()),
                      /*reverse=*/false, Recency::Changed(since + 1));
  RETURN_IF_ERROR(changed.Seek(range.key));
  while (changed.Valid() && range.Contains(changed.key())) {
    if (changed[0].newest.id.main > since) return true;
    RETURN_IF_ERROR(changed.Next());
  }
  return false;
}

StatusOr<bool> ReadsAreCurrent(const Keyspace& keyspace, const ReadSet& reads) {
  const Revision now = keyspace.written();
  for (const ReadSet::Key& read : reads.keys) {
    const ReaderLock lock(&keyspace.lock);
    ASSIGN_OR_RETURN(const auto state, keyspace.index.Get(read.key, now));
    if ((state ? state->id.main : Revision()) != read.mod_revision)
      return false;
  }
  for (const KeyRange& range : reads.ranges) {
    const ReaderLock lock(&keyspace.lock);
    ASSIGN_OR_RETURN(const bool changed,
                     MayHaveChanged(keyspace.index, range, reads.revision));
    if (changed) return false;
  }
  return true;
}

StatusOr<bool> HoldsNow(const Keyspace& keyspace, const Compare& compare) {
  if (compare.target == kKeyCountTarget) {
    ASSIGN_OR_RETURN(const uint64_t count, keyspace.damage->Run([&] {
      const ReaderLock lock(&keyspace.lock);
      return keyspace.index.CountLive(compare.range);
    }));
    return static_cast<int64_t>(count) > compare.number;
  }
  if (IsReversed(compare.range)) return HoldsForNoKey(compare);
  CompareScan scan(keyspace, compare, {.current = keyspace.written()});
  size_t work = SIZE_MAX;
  RETURN_IF_ERROR(scan.Step(&work).status());
  return scan.holds();
}

}  // namespace

StatusOr<bool> StillHolds(const Keyspace& keyspace, const ReadSet& reads) {
  if (reads.revision != keyspace.written()) {
    ASSIGN_OR_RETURN(const bool current, keyspace.damage->Run([&] {
      return ReadsAreCurrent(keyspace, reads);
    }));
    if (!current) return false;
  }
  for (const Compare& compare : reads.compares) {
    ASSIGN_OR_RETURN(const bool holds, HoldsNow(keyspace, compare));
    if (!holds) return false;
  }
  return true;
}

}  // namespace strata::engine
