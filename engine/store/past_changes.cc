#include "engine/store/past_changes.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "engine/errors.h"
#include "engine/key_value.h"
#include "engine/store/past_reader.h"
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

// Returns false if `take` refuses the change. One that was purged is skipped.
StatusOr<bool> TakeListed(PastReader* past, const KeptChanges::Listed& listed,
                          bool prev_kv, const TakeChange& take) {
  std::string before;
  if (prev_kv) {
    const auto found = past->Find(listed.key, listed.id.main - 1);
    if (found.status().reason() != Reason::kCompacted)
      RETURN_IF_ERROR(found.status());
    if (found.ok() && found->has_value()) before = EncodeKeyValue((*found)->kv);
  }
  bool taken = true;
  RETURN_IF_ERROR(past->ForEachChange(
      listed.key, listed.id, [&](ChangeId id, PastChange change) {
        if (!before.empty() && change.kv.version != 1)
          change.prev = *DecodeKeyValue(before);
        taken = id != listed.id || take(change);
        return false;
      }));
  return taken;
}

}  // namespace

StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take) {
  const std::shared_ptr<PinnedReader> reader = store.Pin();
  PastReader past(*reader);
  const KeptState& kept = past.kept();
  if (at <= Revision()) at = kept.revision();
  // Before a gap, the versions that remain are still listed.
  const bool before_gap = at < kept.progress().gap.revision &&
                          at >= kept.policy().FloorOf(key, kept.compacted());
  if (!before_gap && (at < kept.compacted() || at > kept.revision()))
    RETURN_IF_ERROR(past.Find(key, at).status());
  Revision rest;
  RETURN_IF_ERROR(past.ForEachChange(
      key, EndOf(at), [&](ChangeId id, const PastChange& change) {
        if (id.main > at) return true;  // not the last of its revision
        if (max-- == 0 || !take(change)) {
          rest = at;
          return false;
        }
        at = id.main - 1;
        return true;
      }));
  return rest;
}

Status CheckChangesAfter(const Store& store, const KeyRange& range,
                         Revision after) {
  if (after >= store.compact_revision()) return Status::Ok();
  const std::shared_ptr<PinnedReader> reader = store.Pin();
  return PastReader(*reader).CheckFloors(keep::KeySpan::Of(range), after);
}

PastChanges::PastChanges(const KeyRange& range, bool prev_kv, Position start)
    : key_(range.key),
      end_(range.end),
      prev_kv_(prev_kv),
      position_(start),
      reader_(std::array{range}) {}

Status PastChanges::ReadSome(const Store& store, Revision until,
                             const TakeChange& take) {
  const std::shared_ptr<PinnedReader> pinned = store.Pin();
  if (position_.after < pinned->compacted())
    return ReadKept(*pinned, until, take);
  kept_.reset();
  const Status read = ReadRecent(store, *pinned, until, take);
  // After a concurrent compaction, the next call finds out what is kept.
  return read.reason() == Reason::kCompacted &&
                 position_.after < store.compact_revision()
             ? Status::Ok()
             : read;
}

Status PastChanges::ReadKept(const PinnedReader& pinned, Revision until,
                             const TakeChange& take) {
  constexpr size_t kWorkMax = 16 << 10;
  const keep::KeySpan keys = keep::KeySpan::Of({key_, end_});
  PastReader past(pinned);
  RETURN_IF_ERROR(past.CheckFloors(keys, position_.after));
  const bool resumes = !kept_.has_value();
  if (resumes) kept_.emplace(keys, position_.after);
  std::deque<KeptChanges::Listed>& listed = *kept_->listed();
  if (listed.empty())
    RETURN_IF_ERROR(
        kept_->ListMore(&past, std::min(until, pinned.compacted())));
  for (uint64_t i = 0; resumes && i < position_.taken && !listed.empty() &&
                       listed.front().id.main == position_.after + 1;
       ++i) {
    listed.pop_front();
  }
  size_t bytes = 0;
  const TakeChange count = [&](const PastChange& change) {
    bytes += change.kv.value.size();
    return take(change);
  };
  for (; !listed.empty(); listed.pop_front(), ++position_.taken) {
    if (const Revision before = listed.front().id.main - 1;
        position_.after != before) {
      position_ = {.after = before};
      if (past.work() > kWorkMax || bytes > ChangeRequest().max_bytes)
        return Status::Ok();
    }
    ASSIGN_OR_RETURN(const bool taken,
                     TakeListed(&past, listed.front(), prev_kv_, count));
    if (!taken) return Status::Ok();
  }
  position_ = {.after = kept_->until()};
  return Status::Ok();
}

Status PastChanges::ReadRecent(const Store& store, const PinnedReader& pinned,
                               Revision until, const TakeChange& take) {
  // Previous values may be large however small the changes are.
  constexpr uint64_t kChangesMax = 1000;
  constexpr uint64_t kChangesWithPrevMax = 16;
  const Position start = position_;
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
      RETURN_IF_ERROR(AddDeadline(pinned, &change));
      if (!take(change)) return Status::Ok();
    }
    ++at.taken;
  }
  position_ = {.after = list.next - 1};
  return Status::Ok();
}

}  // namespace strata::engine
