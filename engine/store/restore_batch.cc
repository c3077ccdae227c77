#include "engine/store/restore_batch.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"

namespace strata::engine {
namespace {

// A batch with more rows probably fills up.
constexpr size_t kFewRows = 1024;
// Groups up to this size are sorted by comparing whole keys.
constexpr size_t kSmallGroup = 24;
// So are keys that are still equal after this many heads.
constexpr int kMaxDepth = 16;

// A short key is padded with zeros.
uint64_t HeadAt(std::string_view key, size_t at) {
  if (key.size() >= at + 8) return LoadBig64(key.data() + at);
  char bytes[8] = {};
  if (key.size() > at) key.copy(bytes, key.size() - at, at);
  return LoadBig64(bytes);
}

StatusOr<KeyRecord> Decode(std::string_view key, std::string_view value) {
  ChangeId id;
  bool tombstone;
  if (!ParseRevisionKey(key, &id, &tombstone)) {
    return DataLossError(Format(
        "the key table has a key that is not a revision: {}", Printable(key)));
  }
  return RestoreBatch::RowOf(id, tombstone, value);
}

}  // namespace

StatusOr<KeyRecord> RestoreBatch::RowOf(ChangeId id, bool tombstone,
                                        std::string_view value) {
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(value));
  if (tombstone) return KeyRecord{.key = kv.key, .newest = {.id = id}};
  // The index serves only rows that it would encode as they are. etcdutl's
  // --bump-revision leaves one without key and version, which is no tombstone.
  const bool regular = kv.mod_revision == id.main && kv.version > 0 &&
                       KeyValueSize(kv) == value.size();
  return KeyRecord{.key = kv.key,
                   .newest = {.id = id,
                              .create_revision = kv.create_revision,
                              .version = std::max<int64_t>(kv.version, 1),
                              .checksum = crc32c::Value(value)},
                   .lease = kv.lease,
                   .value = regular ? kv.value : std::string_view(),
                   .detail = regular ? RowDetail::kValue : RowDetail::kState};
}

Status RestoreBatch::Read(View::Iterator* iterator, size_t max_rows) {
  rows_.clear();
  bytes_ = 0;
  ends_revision_ = true;
  copies_.Clear();
  size_t kept_bytes = 0;
  for (; iterator->Valid(); iterator->Next()) {
    ASSIGN_OR_RETURN(KeyRecord row, Decode(iterator->key(), iterator->value()));
    if ((rows_.size() >= max_rows || kept_bytes >= kMaxKeptBytes) &&
        row.newest.id.main != rows_.back().newest.id.main)
      break;
    if (rows_.size() >= 2 * std::max(max_rows, kUsualRows) ||
        kept_bytes >= 2 * kMaxKeptBytes) {
      ends_revision_ = false;
      break;
    }
    bytes_ += iterator->value().size();
    row.LimitValue(value_bytes_);
    kept_bytes += row.value.size();
    if (!iterator->stays()) {
      row.key = copies_.Copy(row.key);
      row.value = copies_.Copy(row.value);
    }
    if (rows_.size() == kFewRows) rows_.reserve(std::min(max_rows, kUsualRows));
    rows_.push_back(row);
  }
  RETURN_IF_ERROR(iterator->status());
  Sort();
  return Status::Ok();
}

bool RestoreBatch::IsRangeDelete() const {
  const auto differs = [](const KeyRecord& row, const KeyRecord& next) {
    const ChangeId id = row.newest.id;
    return next.live() || next.newest.id != ChangeId{id.main, id.sub + 1} ||
           next.key <= row.key;
  };
  return !empty() && !rows_.front().live() &&
         std::ranges::adjacent_find(rows_, differs) == rows_.end();
}

void RestoreBatch::Sort() {
  order_.resize(rows_.size());
  for (size_t i = 0; i < rows_.size(); ++i) {
    order_[i] = {0, static_cast<uint32_t>(i)};
  }
  SortGroup(order_, 0, 0);
}

// REQUIRES: the keys have `common` bytes in common (or end before), and the
// items are in the order of their rows.
void RestoreBatch::SortGroup(std::span<Item> items, size_t common, int depth) {
  if (items.size() <= kSmallGroup || depth == kMaxDepth) {
    return SortByKey(items);
  }
  const size_t now = CommonBytes(items, common);
  if (now < common) return SortByKey(items);  // some have ended
  for (Item& item : items) item.head = HeadAt(rows_[item.row].key, now);
  std::sort(items.begin(), items.end(), [](const Item& a, const Item& b) {
    return a.head != b.head ? a.head < b.head : a.row < b.row;
  });
  for (size_t begin = 0; begin < items.size();) {
    size_t end = begin + 1;
    while (end < items.size() && items[end].head == items[begin].head) ++end;
    if (end - begin > 1) {
      SortGroup(items.subspan(begin, end - begin), now + 8, depth + 1);
    }
    begin = end;
  }
}

void RestoreBatch::SortByKey(std::span<Item> items) {
  std::sort(items.begin(), items.end(), [this](const Item& a, const Item& b) {
    const int order = rows_[a.row].key.compare(rows_[b.row].key);
    return order != 0 ? order < 0 : a.row < b.row;
  });
}

// The length of the common prefix: at least `known`, unless a key is shorter.
size_t RestoreBatch::CommonBytes(std::span<const Item> items,
                                 size_t known) const {
  const std::string_view first = rows_[items[0].row].key;
  size_t common = first.size();
  for (const Item& item : items) {
    const std::string_view key = rows_[item.row].key;
    const size_t end = std::min(common, key.size());
    size_t i = std::min(known, end);
    while (i < end && key[i] == first[i]) ++i;
    common = i;
  }
  return common;
}

}  // namespace strata::engine
