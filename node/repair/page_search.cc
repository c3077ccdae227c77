#include "node/repair/page_search.h"

#include <algorithm>

#include "engine/btree/zstd/catalog.h"
#include "engine/history/blocks.h"
#include "engine/index/time_table.h"
#include "engine/key_value.h"
#include "engine/store/deadline_rows.h"
#include "engine/store/lease_table.h"
#include "node/repair/findings.h"

namespace strata::node::repair {
namespace {

constexpr uint64_t kSearchedPerProgress = 1024;

// The revision of the element's last row, if it belongs to the key table.
std::optional<Revision> LastRevisionOf(const btree::Item& element) {
  engine::ChangeId id;
  bool tombstone = false;
  if (!engine::ParseRevisionKey(element.key, &id, &tombstone))
    return std::nullopt;
  if (!btree::IsCompressedElement(element.value)) {
    const StatusOr<KeyValue> kv = engine::DecodeKeyValue(element.value);
    const bool fits = kv.ok() && (tombstone || kv->key.empty() ||
                                  kv->mod_revision == id.main);
    return fits ? std::optional(id.main) : std::nullopt;
  }
  btree::ElementRows rows(element.key, element.value);
  while (rows.Valid() && engine::ParseRevisionKey(rows.key(), &id, &tombstone))
    rows.Next();
  return rows.status().ok() ? std::optional(id.main) : std::nullopt;
}

// The record of a user or a role begins with its name, which is also its key.
bool IsAccountRow(const btree::Item& row) {
  std::string name = "\n";
  AppendVarint64(&name, row.key.size());
  return row.value.starts_with(name.append(row.key));
}

void ClassifyPage(btree::PageId id, const btree::Page& page,
                  FoundPages* found) {
  if (page.count() == 0) return;
  const btree::Item first = ItemAt(page, 0);
  engine::ChangeId change;
  bool tombstone = false;
  // A root page is recognized by its first key: every database has the bucket
  // "alarm", and that name sorts first.
  const bool is_root = first.key == engine::TableName(engine::Table::kAlarm) &&
                       btree::HasLink(first);
  if (is_root || first.flags == btree::kBucketFlag) {
    if (is_root) found->roots.push_back(id);
    found->last_bucket =
        std::max(found->last_bucket, ItemAt(page, page.count() - 1).key);
  } else if (!page.is_leaf()) {
    return;
  } else if (const auto last = LastRevisionOf(ItemAt(page, page.count() - 1));
             last && engine::ParseRevisionKey(first.key, &change, &tombstone)) {
    found->key_leaves.push_back({id, change.main, *last});
    found->newest = std::max(found->newest, *last);
  } else if (btree::StoredDictionary::Parse(first.key, first.value)) {
    found->dictionary_leaves.push_back(id);
  } else {
    found->has_accounts |= IsAccountRow(first);
    for (int i = 0; i < page.count(); ++i) {
      const std::optional<engine::Table> table = RecognizeRow(ItemAt(page, i));
      if (!table) continue;
      found->last_bucket =
          std::max(found->last_bucket, engine::TableName(*table));
      return found->leaves[*table].push_back(id);
    }
  }
}

}  // namespace

std::optional<engine::Table> RecognizeRow(const btree::Item& row) {
  if (engine::IsTimeBlockKey(row.key)) return engine::Table::kTimes;
  // A kept version never changes, so even an outdated block is true.
  if ((row.key.starts_with(engine::keep::kVersionsRow) ||
       row.key.starts_with(engine::keep::kBufferedRow)) &&
      engine::keep::DecodeRow<engine::keep::BlockRow>(row.key, row.value)
          .ok()) {
    return engine::Table::kKept;
  }
  if (engine::ChangeId name; engine::ParseDeadlineBlockKey(row.key, &name)) {
    const auto block = engine::DecodeDeadlineBlock(row.value);
    if (block.ok() && !block->empty() && block->back().put <= name &&
        !IsAccountRow(row)) {
      return engine::Table::kDeadlines;
    }
  } else if (row.key.size() == sizeof(int64_t)) {
    const auto lease = engine::DecodeLeaseRecord(row.value);
    if (lease.ok() && engine::LeaseRecordKey(lease->id) == row.key)
      return engine::Table::kLease;
  }
  return std::nullopt;
}

StatusOr<FoundPages> FoundPages::Search(const DamagedFile& file,
                                        const RepairOptions& options) {
  const int newest = file.metas().Newest();
  const uint64_t high_water =
      newest < 0 ? file.pages() : file.metas().metas[newest].high_water;
  FoundPages found = {.unreadable =
                          high_water - std::min(high_water, file.pages())};
  for (uint64_t id = 2, steps = 0; id < file.pages(); ++steps) {
    if (steps % kSearchedPerProgress == 0) {
      RETURN_IF_ERROR(ShowProgress(options, {"searching", id, file.pages()}));
    }
    const StatusOr<btree::Page> page = file.Read({btree::PageId(id)});
    if (!page.ok()) {
      if (file.ReadUncheckedLeaf(btree::PageId(id)))
        found.damaged_leaves.emplace_back(id);
      found.unreadable += id++ < high_water ? 1 : 0;
      continue;
    }
    // A large page continues in overflow pages, which may have been reused if
    // the page is free. Only a checksum proves that they were not. Without one,
    // this page is ignored, and the search examines its overflow pages one by
    // one.
    const uint64_t pages = page->bytes() / file.source().page_size();
    const bool sure = pages == 1 || btree::LinkTo(page->run()) != 0;
    if (sure) ClassifyPage(btree::PageId(id), *page, &found);
    id += sure ? pages : 1;
  }
  std::ranges::stable_sort(found.key_leaves, {}, &KeyLeaf::first);
  return found;
}

}  // namespace strata::node::repair
