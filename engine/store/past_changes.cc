#include "engine/store/past_changes.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "engine/errors.h"
#include "engine/key_value.h"
#include "engine/keyspace/stamps.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {
namespace {

// REQUIRES: `reader` can read the revision before a delete
Status AddDeadline(const PinnedReader& reader, PastChange* change) {
  if (!reader.has_deadlines()) return Status::Ok();
  const Revision at = change->kv.mod_revision - (change->is_delete ? 1 : 0);
  ASSIGN_OR_RETURN(
      change->deadline,
      reader.ReadDeadline(change->kv.key, std::max(at, reader.compacted())));
  return Status::Ok();
}

}  // namespace

StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take) {
  const std::shared_ptr<PinnedReader> reader = store.Pin();
  if (at <= Revision()) at = reader->revision();
  // KeyChanges reports neither a bad revision nor damage; this read does.
  const RangeRequest probe = {
      .range = {.key = key}, .revision = at, .count_only = true};
  RETURN_IF_ERROR(reader->Range(probe).status());
  const std::vector<KeyChange> changes = store.KeyChanges(key, at, max);
  if (changes.empty()) RETURN_IF_ERROR(reader->Range(probe).status());
  StampReader stamps(*reader->keyspace());
  // KeyChanges ignores the pin.
  const Revision compacted = store.compact_revision();
  if (at < compacted) return errors::Compacted();

  for (const KeyChange& listed : changes) {
    PastChange change = {.is_delete = listed.version == 0,
                         .kv = {.key = key, .mod_revision = listed.revision}};
    const bool is_last = listed.revision <= compacted;
    if (change.is_delete && is_last) return Revision();
    RangeResult stored;
    if (!change.is_delete) {
      const Revision readable = is_last ? compacted : listed.revision;
      ASSIGN_OR_RETURN(
          stored, reader->Range({.range = {.key = key}, .revision = readable}));
      if (stored.kvs.empty()) {
        return DataLossError("the index lists a change that it cannot find");
      }
      ASSIGN_OR_RETURN(change.kv, DecodeKeyValue(stored.kvs.front()));
    }
    const StatusOr<Stamp> stamp = stamps.At(listed.revision);
    if (!stamp.ok()) reader->keyspace()->damage->ReportBackend(stamp.status());
    ASSIGN_OR_RETURN(change.stamp, stamp);
    RETURN_IF_ERROR(AddDeadline(*reader, &change));
    if (!take(change)) return at;
    if (is_last) return Revision();
    at = listed.revision - 1;
  }
  return changes.size() < max ? Revision() : at;
}

PastChanges::PastChanges(const KeyRange& range, bool prev_kv, Position start)
    : key_(range.key),
      end_(range.end),
      prev_kv_(prev_kv),
      position_(start),
      reader_(std::array{range}) {}

Status PastChanges::ReadSome(const Store& store, Revision until,
                             const TakeChange& take) {
  // Previous values may be large however small the changes are.
  constexpr uint64_t kChangesMax = 1000;
  constexpr uint64_t kChangesWithPrevMax = 16;
  const Position start = position_;
  const std::shared_ptr<PinnedReader> pinned = store.Pin();
  ASSIGN_OR_RETURN(
      const ChangeList list,
      reader_.Read(store, {.from = start.after + 1,
                           .end = until + 1,
                           .max_changes =
                               prev_kv_ ? kChangesWithPrevMax : kChangesMax}));
  // The store also accepts the compacted revision, whose deletes may be gone.
  if (start.after < store.compact_revision()) return errors::Compacted();
  const KeyRange range = {.key = key_, .end = end_};
  Position at = {.after = start.after};
  for (const Change& stored : list.changes) {
    PastChange change = {.is_delete = stored.tombstone, .stamp = stored.stamp};
    ASSIGN_OR_RETURN(change.kv, DecodeKeyValue(stored.kv));
    if (!range.Contains(change.kv.key)) continue;
    const Revision revision = change.kv.mod_revision = stored.id.main;
    if (at.after != revision - 1) at = {.after = revision - 1};
    if (at.after > start.after || at.taken >= start.taken) {
      position_ = at;
      std::optional<std::string> before;
      if (prev_kv_ && change.kv.version != 1) {
        ASSIGN_OR_RETURN(
            before, store.ReadBefore(change.kv.key, revision, /*held=*/false));
      }
      if (before.has_value()) {
        ASSIGN_OR_RETURN(change.prev, DecodeKeyValue(*before));
      }
      RETURN_IF_ERROR(AddDeadline(*pinned, &change));
      if (!take(change)) return Status::Ok();
    }
    ++at.taken;
  }
  position_ = {.after = list.next - 1};
  return Status::Ok();
}

}  // namespace strata::engine
