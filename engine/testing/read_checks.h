#pragma once

#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/limits.h"
#include "engine/store/change_reader.h"
#include "engine/store/store.h"

// Compares the reads that skip a part of the store with those that do not.
namespace strata::testing {

// The changes of `ranges` in `list`, as text.
inline std::string ChangesIn(const engine::ChangeList& list,
                             std::span<const KeyRange> ranges) {
  std::string text;
  for (const engine::Change& change : list.changes) {
    const std::string_view key = engine::DecodeKeyValue(change.kv)->key;
    const auto has = [key](const KeyRange& in) { return in.Contains(key); };
    if (std::ranges::none_of(ranges, has)) continue;
    text.append(engine::RevisionKey(change.id, change.tombstone).view())
        .append(change.kv);
  }
  return text;
}

// Reads `request` to its end with a ChangeReader, and compares each step with a
// scan. Calls `between` after each. Returns how many steps were narrowed, or -1
// if one was wrong. REQUIRES: no compaction passes request.from
inline int CheckChangeReader(
    const engine::Store& store, std::span<const KeyRange> ranges,
    engine::ChangeRequest request,
    const std::function<void()>& between = [] {}) {
  engine::ChangeReader reader(ranges);
  int narrowed = 0;
  while (request.from < request.end) {
    const engine::ChangeList list = reader.Read(store, request).value();
    if (list.next <= request.from || list.next > request.end) return -1;
    if (reader.narrowed()) {
      ++narrowed;
      const auto all = store.ReadChanges({.from = request.from,
                                          .end = list.next,
                                          .max_changes = UINT64_MAX,
                                          .max_bytes = UINT64_MAX});
      if (ChangesIn(list, ranges) != ChangesIn(all.value(), ranges) ||
          list.changes.size() >= request.max_changes + limits::kMaxTxnOps) {
        return -1;
      }
    }
    request.from = list.next;
    between();
  }
  return narrowed;
}

// Whether a page in key order is the part of the whole range that it should be.
inline bool PageAgrees(const engine::Store& store, const RangeRequest& page) {
  const RangeResult all = store
                              .Range({.range = page.range,
                                      .revision = page.revision,
                                      .sort_order = page.sort_order,
                                      .keys_only = page.keys_only})
                              .value();
  std::vector<std::string_view> expected;
  uint64_t bytes = 0;
  bool more = false;
  for (size_t i = 0; i < all.kvs.size() && !more && !page.count_only; ++i) {
    const KeyValue kv = engine::DecodeKeyValue(all.kvs[i]).value();
    if (kv.mod_revision < page.min_mod_revision ||
        kv.create_revision < page.min_create_revision) {
      continue;
    }
    bytes += all.kvs[i].size();
    more = (page.limit > 0 && std::ssize(expected) == page.limit) ||
           (page.max_bytes > 0 && bytes > page.max_bytes && !expected.empty());
    if (!more) expected.push_back(all.kvs[i]);
  }
  const RangeResult result = store.Range(page).value();
  return result.kvs == expected && result.more == more &&
         result.count == std::ssize(all.kvs);
}

}  // namespace strata::testing
