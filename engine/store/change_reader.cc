#include "engine/store/change_reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/limits.h"
#include "engine/index/merge_cursor.h"
#include "engine/index/read_probe.h"
#include "engine/read/stamps.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {
namespace {

// Work is counted in records of the index. The listing starts with this much,
// unless there are so few revisions that the scan will probably end at once.
constexpr int64_t kFirstCredit = 1000;
constexpr int64_t kFewRevisions = 100;
constexpr int64_t kCreditPerRevision = 8;
constexpr int64_t kStepsBack = 32;
constexpr int64_t kSeekWork = 16;
constexpr size_t kScannedBytesPerWork = 512;
// A listed change costs a search of the key table, so the scan is as good if it
// finds one change in this many.
constexpr size_t kScanShare = 16;

// A listing that would exceed either of these ends at an earlier revision. The
// first bounds its memory, and the second a hold of the lock.
constexpr size_t kMaxListedChanges = 1 << 15;
constexpr uint64_t kMaxListedOfRecord = limits::kRangeChunkKeys;
// A scan lists the changes of other keys only this far into a revision.
constexpr uint32_t kMaxStraysOfRevision = 4096;

Revision RevisionOfChange(const KeyState& change) { return change.id.main; }

// The pin of listed changes. The reader keeps the store, so it goes last.
struct ListedPin {
  std::shared_ptr<PinnedReader> reader;
  std::shared_ptr<const ReadState> state;
};

// The index has no checksum of a tombstone's row.
StatusOr<std::string_view> ListedRow(const ReadState& state,
                                     const KeyState& change) {
  if (!change.tombstone() || state.MemtableOf(change.id.main) != nullptr) {
    return state.Value(change);
  }
  ProbeRead();
  const RevisionKey stored(change.id, /*tombstone=*/true);
  ASSIGN_OR_RETURN(const std::optional<std::string_view> row,
                   state.view->Get(Table::kKey, stored.view()));
  if (!row) return DataLossError("the key table is missing a tombstone");
  RETURN_IF_ERROR(DecodeKeyValue(*row).status());
  return *row;
}

}  // namespace

StatusOr<bool> DeletesAny(
    const Store& store, Revision revision,
    const std::function<bool(std::string_view)>& matches) {
  bool found = false;
  const auto note = [&](const Change& change) {
    std::string_view key;
    found = found ||
            (change.tombstone && DecodeKey(change.kv, &key) && matches(key));
    return false;
  };
  RETURN_IF_ERROR(store
                      .ReadChanges({.from = revision,
                                    .end = revision + 1,
                                    .held = true,
                                    .unstamped = true,
                                    .wanted = note})
                      .status());
  return found;
}

ChangeReader::ChangeReader(std::span<const KeyRange> ranges) {
  std::vector<KeyRange> sorted(ranges.begin(), ranges.end());
  std::ranges::sort(sorted, {}, &KeyRange::key);
  for (const KeyRange& range : sorted) {
    Range next = {std::string(range.key), std::string(range.end)};
    if (range.single()) next.end = next.begin + '\0';
    if (range.open_ended()) next.end.clear();
    if (ranges_.empty() || !ranges_.back().EndsAfter(next.begin)) {
      ranges_.push_back(std::move(next));
    } else if (!ranges_.back().end.empty() &&
               next.EndsAfter(ranges_.back().end)) {
      ranges_.back().end = std::move(next.end);
    }
  }
}

StatusOr<ChangeList> ChangeReader::Read(const Store& store,
                                        const ChangeRequest& request) {
  if (!std::exchange(started_, true) &&
      request.end - kFewRevisions > request.from) {
    credit_ = kFirstCredit;
  }
  if (listing_ &&
      (request.from < listing_->from || request.from >= listing_->end)) {
    listing_.reset();
  }
  // A reader in reverse gets a listing that serves its next steps back too.
  if (request.from < std::exchange(last_from_, request.from) && !dense_ &&
      request.end <= store.revision() + 1) {
    const int64_t span = std::min(request.end - request.from, kFirstCredit);
    credit_ = kCreditPerRevision * span;
    if (!listing_)
      listing_ = Listing{request.from - kStepsBack * span, request.end};
  }
  std::optional<ChangeList> found;
  if (listed() || credit_ > 0) found = ReadByIndex(store, request);
  credit_ = std::min<int64_t>(credit_, 0);
  narrowed_ = found.has_value();
  if (narrowed_) return *std::move(found);
  ChangeRequest scan = request;
  int64_t left_out = 0;
  if (scan.max_of_revision == UINT32_MAX) {
    scan.wanted = [&](const Change& change) {
      std::string_view key;
      const bool wanted = change.id.sub < kMaxStraysOfRevision ||
                          !DecodeKey(change.kv, &key) || Contains(key);
      if (!wanted) ++left_out;
      return wanted;
    };
  }
  StatusOr<ChangeList> scanned = store.ReadChanges(scan);
  if (!scanned.ok()) return scanned;
  const bool more = scanned->next < request.end;
  const int64_t wasted =
      more || request.unstamped ? Wasted(*scanned) + left_out : 0;
  dense_ = wasted == 0;
  if (more) credit_ += wasted;
  return scanned;
}

// Reports no error: the scan needs no index, and reports what it meets itself.
std::optional<ChangeList> ChangeReader::ReadByIndex(
    const Store& store, const ChangeRequest& request) {
  std::shared_ptr<PinnedReader> reader = store.Pin();
  const Revision end = std::min(request.end, reader->revision() + 1);
  // Only after the compacted revision do the index and the key table surely
  // have the same changes.
  if (request.from <= reader->compacted() || request.from >= end) return {};
  if (!listing_) listing_ = Listing{.from = request.from, .end = end};
  const Keyspace& keyspace = *reader->keyspace();
  while (!listed() && credit_ > 0) {
    listing_->from = std::max(listing_->from, reader->compacted() + 1);
    if (ListSome(keyspace).ok()) continue;
    keyspace.damage->NoteIndexDamage();
    listing_.reset();
    return {};
  }
  if (!listed()) return {};
  ChangeRequest bounded = request;
  bounded.end = std::min(end, listing_->end);
  StatusOr<ChangeList> list = ReadListed(std::move(reader), bounded);
  if (!list.ok()) listing_.reset();
  if (!list.ok() || list->next <= request.from) return {};
  return *std::move(list);
}

Status ChangeReader::ListSome(const Keyspace& keyspace) {
  Listing& listing = *listing_;
  const Range& range = ranges_[listing.range];
  const int64_t pause_at = std::max<int64_t>(
      0, credit_ - static_cast<int64_t>(limits::kRangeChunkKeys));
  {
    const ReaderLock lock(&keyspace.lock);
    MergeCursor keys(
        keyspace.index.LayersBetween(listing.from, listing.end - 1),
        /*reverse=*/false, Recency::Changed(listing.from));
    RETURN_IF_ERROR(keys.Seek(std::max(range.begin, listing.resume)));
    while (keys.Valid() && range.EndsAfter(keys.key())) {
      if (credit_ <= pause_at) {
        listing.resume = keys.key();
        return Status::Ok();
      }
      for (size_t i = 0; i < keys.size(); ++i) {
        RETURN_IF_ERROR(ListChangesOf(keys[i]));
      }
      RETURN_IF_ERROR(keys.Next());
    }
  }
  credit_ -= kSeekWork;
  ++listing.range;
  if (listed()) std::ranges::sort(listing.changes, {}, &KeyState::id);
  return Status::Ok();
}

Status ChangeReader::ListChangesOf(const KeyRecord& record) {
  Listing& listing = *listing_;
  std::vector<KeyState>& changes = listing.changes;
  --credit_;
  ASSIGN_OR_RETURN(const uint64_t first,
                   record.CountUpTo(EndOf(listing.from - 1)));
  for (uint64_t i = first; i <= record.older; ++i) {
    ASSIGN_OR_RETURN(const KeyState change, record.Change(i));
    if (i - first == kMaxListedOfRecord) {
      listing.end = std::min(listing.end, change.id.main);
    }
    if (change.id.main >= listing.end) break;
    --credit_;
    changes.push_back(change);
    if (changes.size() < kMaxListedChanges) continue;
    const auto middle = changes.begin() + kMaxListedChanges / 2;
    std::ranges::nth_element(changes, middle, {}, &KeyState::id);
    listing.end = std::min(listing.end, middle->id.main);
    changes.erase(middle, changes.end());
  }
  return Status::Ok();
}

StatusOr<ChangeList> ChangeReader::ReadListed(
    std::shared_ptr<PinnedReader> reader, const ChangeRequest& request) const {
  const auto pin = std::make_shared<ListedPin>();
  pin->state = ForOneRange(reader->keyspace()->CurrentState());
  pin->reader = std::move(reader);
  ChangeList list = {.changes = {}, .next = request.end, .pin = pin};
  const std::vector<KeyState>& changes = listing_->changes;
  auto at =
      std::ranges::lower_bound(changes, request.from, {}, RevisionOfChange);
  for (uint64_t bytes = 0; at != changes.end() && at->id.main < request.end;) {
    const auto next = std::ranges::upper_bound(at, changes.end(), at->id.main,
                                               {}, RevisionOfChange);
    if (std::cmp_greater(next - at, limits::kMaxTxnOps) ||
        list.changes.size() >= request.max_changes ||
        bytes >= request.max_bytes) {
      list.next = at->id.main;
      break;
    }
    for (; at != next; ++at) {
      ASSIGN_OR_RETURN(const std::string_view row, ListedRow(*pin->state, *at));
      list.changes.push_back({at->id, at->tombstone(), row});
      bytes += row.size();
    }
  }
  if (!request.unstamped) RETURN_IF_ERROR(AddStamps(*pin->state, &list));
  return list;
}

bool ChangeReader::Contains(std::string_view key) const {
  const auto after = std::ranges::upper_bound(
      ranges_, key, {},
      [](const Range& range) -> std::string_view { return range.begin; });
  return after != ranges_.begin() && std::prev(after)->EndsAfter(key);
}

int64_t ChangeReader::Wasted(const ChangeList& scanned) const {
  size_t found = 0;
  size_t wasted = 0;
  for (const Change& change : scanned.changes) {
    std::string_view key;
    if (DecodeKey(change.kv, &key) && !Contains(key)) {
      wasted += 1 + change.kv.size() / kScannedBytesPerWork;
    } else if (++found * kScanShare >= scanned.changes.size()) {
      return 0;
    }
  }
  return static_cast<int64_t>(wasted);
}

}  // namespace strata::engine
