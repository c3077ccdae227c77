#include "engine/store/range_usage.h"

#include <utility>

#include "engine/index/merge_cursor.h"
#include "engine/key_value.h"
#include "engine/read/keyspace.h"
#include "engine/read/selection.h"
#include "engine/read/stamps.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {

UsageScan::UsageScan(std::shared_ptr<const PinnedReader> reader,
                     std::string prefix)
    : reader_(std::move(reader)),
      prefix_(std::move(prefix)),
      listing_({.key = prefix_}) {}

StatusOr<bool> UsageScan::Step(int64_t* work) {
  while (*work > 0) {
    RETURN_IF_ERROR(ReadRows(work));
    if (!listing_.unread.empty() || listing_.is_last) break;
    ASSIGN_OR_RETURN(
        listing_, reader_->keyspace()->damage->Run([this] { return List(); }));
    usage_ = usage_ + listing_.usage;
    *work -= listing_.work;
  }
  return listing_.is_last && listing_.unread.empty();
}

StatusOr<UsageScan::Listing> UsageScan::List() const {
  const Keyspace& keyspace = *reader_->keyspace();
  Listing listing = {
      .work = 1, .key = listing_.key, .listed_from = listing_.listed_from};
  const ReaderLock lock(&keyspace.lock);
  MergeCursor keys(keyspace.index.LayersUpTo(reader_->revision()),
                   /*reverse=*/false);
  RETURN_IF_ERROR(keys.Seek(listing.key));
  while (keys.Valid() && keys.key().starts_with(prefix_)) {
    if (keys.key() != listing.key) {
      listing.key = keys.key();
      listing.listed_from.reset();
    }
    ASSIGN_OR_RETURN(const bool done, ListKey(keys, &listing));
    if (!done) return listing;
    RETURN_IF_ERROR(keys.Next());
  }
  listing.is_last = true;
  return listing;
}

// Walks from the newest change back to the one that the compaction has kept.
StatusOr<bool> UsageScan::ListKey(const MergeCursor& key,
                                  Listing* listing) const {
  constexpr int64_t kWorkPerHold = 256;
  std::optional<ChangeId>& from = listing->listed_from;
  if (++listing->work > kWorkPerHold) return false;
  for (size_t layer = 0; layer < key.size(); ++layer) {
    const KeyRecord& record = key[layer];
    ASSIGN_OR_RETURN(
        uint64_t count,
        record.CountUpTo(from.value_or(EndOf(reader_->revision()))));
    while (count > 0) {
      ASSIGN_OR_RETURN(const KeyState change, record.Change(--count));
      if (change.id == from) continue;
      if (from && ++listing->work > kWorkPerHold) return false;
      const bool is_oldest = change.id.main <= reader_->compacted();
      if (!is_oldest || !change.tombstone()) {
        Add(record, {change, !from && !change.tombstone()}, listing);
      }
      if (is_oldest) return true;
      from = change.id;
    }
  }
  return true;
}

void UsageScan::Add(const KeyRecord& record, Row row, Listing* listing) {
  RangeUsage& usage = listing->usage;
  ++usage.rows;
  if (row.live) ++usage.keys;
  size_t bytes = record.key.size();
  if (!row.change.tombstone()) {
    if (row.change.id != record.newest.id ||
        !record.Serves(/*keys_only=*/false)) {
      return listing->unread.push_back(row);
    }
    bytes += record.value.size();
  }
  (row.live ? usage.live_bytes : usage.history_bytes) +=
      static_cast<int64_t>(bytes);
  row.measured = true;
  listing->unread.push_back(row);
}

Status UsageScan::ReadRows(int64_t* work) {
  std::vector<Row>& rows = listing_.unread;
  const Keyspace& keyspace = *reader_->keyspace();
  const auto state = ForOneRange(keyspace.CurrentState());
  StampReader stamps(keyspace);
  for (; !rows.empty() && *work > 0; rows.pop_back()) {
    ASSIGN_OR_RETURN(const Stamp stamp, stamps.At(rows.back().change.id.main));
    int64_t bytes = std::ssize(stamp.by);
    if (!rows.back().measured) {
      ASSIGN_OR_RETURN(const std::string_view row,
                       keyspace.Value(*state, rows.back().change));
      ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
      bytes += std::ssize(kv.key) + std::ssize(kv.value);
    }
    (rows.back().live ? usage_.live_bytes : usage_.history_bytes) += bytes;
    *work -= bytes / kBytesPerWork;
  }
  return Status::Ok();
}

}  // namespace strata::engine
