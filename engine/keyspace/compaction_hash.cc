#include "engine/keyspace/compaction_hash.h"

#include <algorithm>

#include "base/crc32c.h"

namespace strata::engine {
namespace {

// Limits of one step, which is short if the changes are in memory.
constexpr uint64_t kStepChanges = 4096;
constexpr uint64_t kStepBytes = 1 << 20;
// One erased change costs the next compaction a read of its whole range.
constexpr uint64_t kRangeBytes = 128 << 10;
// A smaller range is read again, so that it can merge with its neighbours.
constexpr uint64_t kMinRangeBytes = kRangeBytes / 4;

}  // namespace

void HashedRanges::Forget(ChangeId erased) {
  auto range = ranges_.upper_bound(erased);
  if (range != ranges_.begin() && erased < (--range)->second.end) {
    ranges_.erase(range);
  }
}

CompactionHash::CompactionHash(Revision previous, Revision at)
    : previous_(previous), at_(at) {
  old_.crc = crc32c::Value(TableName(Table::kKey));
  new_.next.main = std::max(previous + 1, Revision(0));
}

StatusOr<bool> CompactionHash::AddNew(const View& view, Revision end) {
  uint64_t changes_left = kStepChanges;
  RETURN_IF_ERROR(Add(view, {end + 1, 0}, /*tombstones=*/true, kStepBytes,
                      &changes_left, &new_));
  return new_.next.main > end;
}

StatusOr<bool> CompactionHash::AddOld(const View& view, HashedRanges* known) {
  const ChangeId end{previous_ + 1, 0};
  uint64_t changes_left = kStepChanges, bytes_read = 0;
  while (old_.next < end && changes_left > 0 && bytes_read < kStepBytes) {
    const auto found = known->ranges_.lower_bound(old_.next);
    const bool any = found != known->ranges_.end();
    HashedRanges::Range range;
    if (any && found->first == old_.next) {
      range = found->second;
      --changes_left;
    } else {
      Part part{.next = old_.next};
      RETURN_IF_ERROR(Add(view, any ? found->first : end, /*tombstones=*/false,
                          kRangeBytes, &changes_left, &part));
      range = {.end = part.next, .crc = part.crc, .bytes = part.bytes};
      bytes_read += range.bytes;
      if (range.bytes >= kMinRangeBytes) {
        known->ranges_.emplace_hint(found, old_.next, range);
      }
    }
    old_.crc = crc32c::Combine(old_.crc, range.crc, range.bytes);
    old_.next = range.end;
  }
  return old_.next >= end;
}

Status CompactionHash::Add(const View& view, ChangeId end, bool tombstones,
                           uint64_t max_bytes, uint64_t* changes_left,
                           Part* part) {
  if (part->next >= end) return Status::Ok();
  const auto at = view.NewIterator(Table::kKey);
  at->Seek(RevisionKey(part->next, /*tombstone=*/false).view());
  const uint64_t bytes_before = part->bytes;
  for (; at->Valid(); at->Next(), --*changes_left) {
    ChangeId id;
    bool tombstone;
    if (!ParseRevisionKey(at->key(), &id, &tombstone)) {
      return DataLossError("the key table has a key that is not a revision");
    }
    if (id >= end) break;
    part->next = id;
    if (*changes_left == 0 || part->bytes - bytes_before >= max_bytes) {
      return Status::Ok();
    }
    if (tombstone && !tombstones) continue;
    part->crc = crc32c::Extend(part->crc, at->key());
    part->crc = crc32c::Extend(part->crc, at->value());
    part->bytes += at->key().size() + at->value().size();
  }
  RETURN_IF_ERROR(at->status());
  part->next = end;
  return Status::Ok();
}

uint32_t CompactionHash::hash() const {
  return crc32c::Combine(old_.crc, new_.crc, new_.bytes);
}

}  // namespace strata::engine
