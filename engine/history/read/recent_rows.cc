#include "engine/history/read/recent_rows.h"

#include <algorithm>

#include "base/limits.h"
#include "engine/errors.h"
#include "engine/index/key_cursor.h"
#include "engine/index/merge_cursor.h"
#include "engine/read/selection.h"
#include "engine/store/deadlines.h"

namespace strata::engine {

StatusOr<std::vector<std::string>> RecentRows::Keys(const KeyBounds& span,
                                                    Revision since,
                                                    size_t max) const {
  std::vector<std::string> keys;
  const ReaderLock lock(&keyspace_.lock);
  MergeCursor cursor(keyspace_.index.LayersBetween(since, kept_.revision()),
                     /*reverse=*/false, Recency::Changed(since));
  RETURN_IF_ERROR(cursor.Seek(span.begin));
  while (cursor.Valid() && span.EndsAfter(cursor.key()) && keys.size() < max) {
    keys.emplace_back(cursor.key());
    RETURN_IF_ERROR(cursor.Next());
  }
  return keys;
}

StatusOr<size_t> RecentRows::ListAt(Revision at, size_t live_max,
                                    keep::KeyPage* page) const {
  const ReaderLock lock(&keyspace_.lock);
  KeyCursor cursor(keyspace_.index, EndOf(std::max(at, kept_.intact())));
  RETURN_IF_ERROR(cursor.Seek(page->span.begin));
  size_t seen = 0, live = 0;
  for (; cursor.Valid() && page->span.EndsAfter(cursor.key()); ++seen) {
    if (seen == std::max(limits::kRangeChunkKeys, page->max) ||
        live > live_max) {
      page->EndAt(cursor.key());
      break;
    }
    if (const KeyRecord* const record = cursor.record()) {
      ++live;
      if (record->newest.create_revision <= at) page->Add(cursor.key());
    }
    RETURN_IF_ERROR(cursor.Next());
  }
  return seen;
}

StatusOr<std::string> RecentRows::KeyFromEnd(Revision at, const KeyBounds& span,
                                             size_t count) const {
  const ReaderLock lock(&keyspace_.lock);
  KeyCursor cursor(keyspace_.index, EndOf(std::max(at, kept_.intact())),
                   /*reverse=*/true);
  RETURN_IF_ERROR(cursor.Seek(span.end));
  while (cursor.Valid() && cursor.key() >= span.begin) {
    if (--count == 0) return std::string(cursor.key());
    RETURN_IF_ERROR(cursor.Next());
  }
  return span.begin;
}

StatusOr<std::optional<KeyState>> RecentRows::Last(std::string_view key,
                                                   ChangeId at) const {
  RecordBuffer buffer;
  KeyRecord record;
  const ReaderLock lock(&keyspace_.lock);
  ASSIGN_OR_RETURN(const bool found,
                   keyspace_.index.Find(key, at, &buffer, &record));
  return found ? std::optional(record.newest) : std::nullopt;
}

StatusOr<std::optional<KeyState>> RecentRows::RecordAt(std::string_view key,
                                                       Revision at) const {
  const ReaderLock lock(&keyspace_.lock);
  return keyspace_.index.Get(key, std::max(at, kept_.intact()));
}

StatusOr<KeyValue> RecentRows::Value(const KeyState& put) {
  value_owner_ = ForOneRange(kept_.state());
  const StatusOr<std::string_view> row = value_owner_->Value(put);
  if (row.ok()) return DecodeKeyValue(*row);
  if (kept_.intact() < kept_.compacted() && put.id.main < kept_.compacted()) {
    const auto stored = value_owner_->view->Get(
        Table::kKey, RevisionKey(put.id, /*tombstone=*/false).view());
    if (stored.ok() && !stored->has_value()) return errors::Compacted();
  }
  return row.status();
}

StatusOr<Stamp> RecentRows::StampOf(Revision revision) {
  if (!stamps_) stamps_.emplace(keyspace_, cache_);
  return stamps_->At(revision);
}

StatusOr<int64_t> RecentRows::DeadlineAt(std::string_view key,
                                         Revision revision) const {
  ASSIGN_OR_RETURN(const auto deadline,
                   deadlines_.Find(key, std::max(revision, kept_.intact())));
  return deadline ? int64_t{deadline->time_since_epoch().count()} : int64_t{0};
}

}  // namespace strata::engine
