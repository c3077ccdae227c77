#include "library/embedded/store_reads.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/errors.h"
#include "engine/history/read/past_changes.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "engine/history/state/kept_state.h"
#include "engine/key_bounds.h"
#include "engine/key_value.h"
#include "engine/read/key_copy.h"
#include "engine/read/stamps.h"
#include "engine/store/key_count.h"
#include "engine/store/key_with_deadline.h"
#include "engine/store/lease_table.h"
#include "engine/store/pinned_reader.h"
#include "library/db/changes.h"
#include "node/common/errors.h"
#include "strata/sources.h"

namespace strata::embed {
namespace {

// Copies each change into `changes`, up to `max` of them.
engine::TakeChange AppendTo(std::vector<WatchedChange>* changes,
                            int64_t max = INT64_MAX) {
  return [changes, max](const engine::PastChange& past) {
    if (std::ssize(*changes) == max) return false;
    changes->push_back({.is_delete = past.is_delete,
                        .kv = Record::Copy(past.kv),
                        .prev = past.prev
                                    ? std::optional(Record::Copy(*past.prev))
                                    : std::nullopt,
                        .time = past.stamp.time(),
                        .user = std::string(past.stamp.user),
                        .deadline = past.deadline,
                        .by = std::string(past.stamp.by),
                        .sequence = past.sequence,
                        .ends_revision = past.ends_revision});
    return true;
  };
}

class StoredChanges : public api::SelectedChanges {
 public:
  StoredChanges(std::shared_ptr<CallGate> calls, const engine::Store* store,
                const api::ChangeQuery& query)
      : SelectedChanges(query),
        calls_(std::move(calls)),
        store_(store),
        reader_(query.keys.range(), query.selection, query.position,
                std::bind_front(&StoredChanges::MayHold, this)) {}

 private:
  // A short page needs only the first names of a large revision.
  bool MayHold(size_t bytes) const {
    constexpr size_t kNameBytes = 256;
    return rest().selection.filters() ||
           std::cmp_greater(rest().limit, bytes / kNameBytes);
  }

  StatusOr<std::vector<WatchedChange>> ReadSelected() override {
    std::vector<WatchedChange> changes;
    while (changes.empty() && !reader_.position().done()) {
      const CallGate::Call call(calls_.get());
      if (call.refused()) return StoreClosedError();
      RETURN_IF_ERROR(
          reader_.ReadSome(*store_, AppendTo(&changes, rest().limit)));
    }
    return changes;
  }

  StatusOr<std::vector<HistoryGap>> Gaps(const GapOptions& options) override {
    const CallGate::Call call(calls_.get());
    if (call.refused()) return StoreClosedError();
    return ReadGaps(*store_, options);
  }

  // Once the Db is closed, a read that would have needed the store has failed.
  StatusOr<Revision> PurgedRevision() override {
    const CallGate::Call call(calls_.get());
    if (call.refused()) return Revision();
    return engine::KeptState(*store_->Pin()->keyspace()).purged();
  }

  const std::shared_ptr<CallGate> calls_;  // the Db may be destroyed first
  const engine::Store* const store_;       // valid only inside a Call
  engine::PastChanges reader_;
};

[[gnu::always_inline]] inline std::optional<Record> RecordOf(
    engine::KeyCopy* copy) {
  if (copy->bytes == nullptr) return std::nullopt;
  return std::optional<Record>(std::in_place, copy->kv, std::move(copy->bytes));
}

[[gnu::noinline]] StatusOr<std::optional<Record>> ReadKeptRecord(
    const engine::PinnedReader& reader, std::string_view key,
    Revision revision) {
  engine::PastReader past(reader);
  RETURN_IF_ERROR(engine::CheckNotSkipped(past.kept(), revision));
  ASSIGN_OR_RETURN(const auto found, past.Find(key, revision));
  return found ? std::optional(Record::Copy(found->kv)) : std::nullopt;
}

}  // namespace

StatusOr<std::unique_ptr<api::SelectedChanges>> NewStoredChanges(
    std::shared_ptr<CallGate> calls, const engine::Store* store,
    const ChangesOptions& options, bool fenced) {
  ASSIGN_OR_RETURN(api::ChangeQuery query, api::ChangeQuery::Of(options));
  query.fenced = query.fenced && fenced;
  RETURN_IF_ERROR(query.position.Resolve(store->revision()));
  const Revision after = query.position.after;
  if (!options.skip_gaps && !options.reverse &&
      after < store->compact_revision()) {
    RETURN_IF_ERROR(engine::PastReader(*store->Pin())
                        .CheckFloors(query.keys, after, query.position.until));
  }
  return std::make_unique<StoredChanges>(std::move(calls), store, query);
}

StatusOr<std::vector<WatchedChange>> ReadHistory(
    const engine::Store& store, std::string_view key,
    const HistoryOptions& options) {
  const size_t max =
      options.limit > 0 ? static_cast<size_t>(options.limit) : SIZE_MAX;
  std::vector<WatchedChange> history;
  RETURN_IF_ERROR(engine::ReadKeyHistory(store, key, options.revision, max,
                                         AppendTo(&history))
                      .status());
  return history;
}

StatusOr<std::optional<Record>> ReadRecord(const engine::Store& store,
                                           std::string_view key,
                                           Revision revision) {
  StatusOr<engine::KeyCopy> copy = store.CopyKey(key, revision);
  if (!copy.ok()) {
    if (copy.status().reason() != Reason::kCompacted) return copy.status();
    return ReadKeptRecord(*store.Pin(), key, revision);
  }
  return RecordOf(&*copy);
}

StatusOr<std::optional<Record>> ReadUncompactedRecord(
    const engine::Store& store, std::string_view key, Revision revision) {
  StatusOr<engine::KeyCopy> copy = store.CopyKey(key, revision);
  if (!copy.ok()) return copy.status();
  return RecordOf(&*copy);
}

StatusOr<std::optional<Record>> ReadRecord(const engine::PinnedReader& reader,
                                           std::string_view key,
                                           Revision revision) {
  reader.CountRanges(1);
  if (revision < reader.compacted())
    return ReadKeptRecord(reader, key, revision);
  StatusOr<engine::KeyCopy> copy = engine::ReadKeyCopy(
      *reader.keyspace(), key, revision, reader.compacted(), reader.current());
  if (!copy.ok()) return copy.status();
  return RecordOf(&*copy);
}

StatusOr<Revision> ReadRevisionAt(const engine::Store& store, Timestamp time,
                                  std::optional<int64_t> wall_now) {
  const std::shared_ptr<engine::PinnedReader> reader = store.Pin();
  auto found = engine::RevisionAt(*reader->keyspace(), time, wall_now);
  if (found.status().reason() != Reason::kCompacted) return found;
  return found.status().WithHint(
      engine::CheckViewRevision(*reader, Revision(1)).hint());
}

StatusOr<std::optional<RecordWithDeadline>> ReadWithDeadline(
    const engine::Store& store, std::string_view key, Revision revision) {
  ASSIGN_OR_RETURN(const engine::RangeWithDeadline found,
                   engine::ReadKeyWithDeadline(store, key, revision));
  if (found.range.empty()) return std::optional<RecordWithDeadline>();
  ASSIGN_OR_RETURN(const KeyValue kv,
                   engine::DecodeKeyValue(found.range.kvs[0]));
  return std::optional(RecordWithDeadline{Record::Copy(kv), found.deadline});
}

StatusOr<std::vector<HistoryGap>> ReadGaps(const engine::Store& store,
                                           const GapOptions& options) {
  const KeyBounds keys = KeyBounds::Of(options);
  return engine::PastReader(*store.Pin())
      .Gaps(keys, options.revision, kGapsMax, options.until);
}

DbStats StatsOf(const engine::Store& store) {
  // Read first, so that it is not greater than the revision.
  const Revision oldest = std::max(store.compact_revision(), Revision(1));
  const engine::BackendSizes sizes = store.Sizes();
  return DbStats{.revision = store.revision(),
                 .oldest_revision = oldest,
                 .keys = static_cast<int64_t>(engine::CountKeys(store)),
                 .leases = static_cast<int64_t>(store.leases().size()),
                 .file_bytes = sizes.file_bytes,
                 .live_bytes = sizes.in_use_bytes - sizes.pending_bytes,
                 .unflushed_bytes = store.memtable_bytes()};
}

}  // namespace strata::embed
