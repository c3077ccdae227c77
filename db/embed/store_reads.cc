#include "db/embed/store_reads.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/changes.h"
#include "db/key_bounds.h"
#include "engine/errors.h"
#include "engine/key_value.h"
#include "engine/store/change_reader.h"
#include "engine/store/lease_table.h"
#include "engine/store/pinned_reader.h"
#include "server/errors.h"
#include "strata/sources.h"

namespace strata::embed {
namespace {

class StoredChanges : public ChangeSource {
 public:
  StoredChanges(std::shared_ptr<CallGate> calls, const engine::Store* store,
                api::RevisionSpan span, const ChangesOptions& options)
      : calls_(std::move(calls)),
        store_(store),
        keys_(api::KeyBounds::Of(options)),
        prev_kv_(options.prev_kv),
        left_(span) {
    if (!keys_.empty()) reader_.emplace(std::array{keys_.range()});
  }

  StatusOr<std::vector<WatchedChange>> Read() override {
    std::vector<WatchedChange> changes;
    while (changes.empty() && !left_.empty() && reader_) {
      RETURN_IF_ERROR(ReadSome(&changes));
    }
    return changes;
  }

 private:
  Status ReadSome(std::vector<WatchedChange>* changes) {
    const CallGate::Call call(calls_.get());
    if (call.refused()) return StoreClosedError();
    // Previous values may be large however small the changes are.
    constexpr uint64_t kChangesMax = 1000;
    constexpr uint64_t kChangesWithPrevMax = 16;
    ASSIGN_OR_RETURN(
        const engine::ChangeList list,
        reader_->Read(*store_, {.from = left_.after + 1,
                                .end = left_.until + 1,
                                .max_changes = prev_kv_ ? kChangesWithPrevMax
                                                        : kChangesMax}));
    // The store also accepts the compacted revision, whose deletes may be gone.
    if (left_.after < store_->compact_revision()) return errors::Compacted();
    for (const engine::Change& stored : list.changes) {
      ASSIGN_OR_RETURN(KeyValue kv, engine::DecodeKeyValue(stored.kv));
      if (!keys_.Contains(kv.key)) continue;
      kv.mod_revision = stored.id.main;
      ASSIGN_OR_RETURN(std::optional<Record> prev, Previous(kv));
      changes->push_back({stored.tombstone, Record::Copy(kv), std::move(prev)});
    }
    left_.after = list.next - 1;
    return Status::Ok();
  }

  StatusOr<std::optional<Record>> Previous(const KeyValue& kv) const {
    if (!prev_kv_ || kv.version == 1) return std::optional<Record>();
    ASSIGN_OR_RETURN(
        const std::optional<std::string> encoded,
        store_->ReadBefore(kv.key, kv.mod_revision, /*held=*/false));
    if (!encoded.has_value()) return std::optional<Record>();
    ASSIGN_OR_RETURN(const KeyValue prev, engine::DecodeKeyValue(*encoded));
    return std::optional<Record>(Record::Copy(prev));
  }

  const std::shared_ptr<CallGate> calls_;  // the Db may be destroyed first
  const engine::Store* const store_;       // valid only inside a Call
  const api::KeyBounds keys_;
  const bool prev_kv_;
  api::RevisionSpan left_;
  std::optional<engine::ChangeReader> reader_;  // unless there are no keys
};

}  // namespace

StatusOr<api::RevisionSpan> ReadableSpan(const engine::Store& store,
                                         const ChangesOptions& options) {
  ASSIGN_OR_RETURN(const auto span,
                   api::RevisionSpan::Of(options, store.revision()));
  if (span.after < store.compact_revision()) return errors::Compacted();
  return span;
}

std::unique_ptr<ChangeSource> NewStoredChanges(std::shared_ptr<CallGate> calls,
                                               const engine::Store* store,
                                               api::RevisionSpan span,
                                               const ChangesOptions& options) {
  return std::make_unique<StoredChanges>(std::move(calls), store, span,
                                         options);
}

StatusOr<std::vector<WatchedChange>> ReadHistory(
    const engine::Store& store, std::string_view key,
    const HistoryOptions& options) {
  const std::shared_ptr<engine::PinnedReader> reader = store.Pin();
  const Revision at =
      options.revision > Revision() ? options.revision : reader->revision();
  // KeyChanges reports neither a bad revision nor damage; this read does.
  const RangeRequest probe = {
      .range = {.key = key}, .revision = at, .count_only = true};
  RETURN_IF_ERROR(reader->Range(probe).status());
  const std::vector<engine::KeyChange> changes = store.KeyChanges(
      key, at,
      options.limit > 0 ? static_cast<size_t>(options.limit) : SIZE_MAX);
  if (changes.empty()) RETURN_IF_ERROR(reader->Range(probe).status());
  // KeyChanges ignores the pin.
  const Revision compacted = store.compact_revision();
  if (at < compacted) return errors::Compacted();

  std::vector<WatchedChange> history;
  for (const engine::KeyChange& change : changes) {
    const bool is_delete = change.version == 0;
    const bool is_last = change.revision <= compacted;
    if (is_delete && is_last) break;
    KeyValue kv = {.key = key, .mod_revision = change.revision};
    RangeResult stored;
    if (!is_delete) {
      const Revision readable = is_last ? compacted : change.revision;
      ASSIGN_OR_RETURN(
          stored, reader->Range({.range = {.key = key}, .revision = readable}));
      if (stored.kvs.empty()) {
        return DataLossError("the index lists a change that it cannot find");
      }
      ASSIGN_OR_RETURN(kv, engine::DecodeKeyValue(stored.kvs.front()));
    }
    history.push_back({is_delete, Record::Copy(kv), {}});
    if (is_last) break;
  }
  return history;
}

DbStats StatsOf(const engine::Store& store) {
  // Read first, so that it is not greater than the revision.
  const Revision oldest = std::max(store.compact_revision(), Revision(1));
  const engine::BackendSizes sizes = store.Sizes();
  return DbStats{.revision = store.revision(),
                 .oldest_revision = oldest,
                 .keys = static_cast<int64_t>(store.stats().keys),
                 .leases = static_cast<int64_t>(store.leases().size()),
                 .file_bytes = sizes.file_bytes,
                 .live_bytes = sizes.in_use_bytes - sizes.pending_bytes,
                 .unflushed_bytes = store.memtable_bytes()};
}

}  // namespace strata::embed
