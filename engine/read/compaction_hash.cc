#include "engine/read/compaction_hash.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "engine/convertible.h"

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
                      &changes_left, &new_)
                      .status());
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
      ASSIGN_OR_RETURN(const uint64_t touched,
                       Add(view, any ? found->first : end, /*tombstones=*/false,
                           kRangeBytes, &changes_left, &part));
      range = {.end = part.next, .crc = part.crc, .bytes = part.bytes};
      bytes_read += touched;
      if (touched >= kMinRangeBytes) {
        known->ranges_.emplace_hint(found, old_.next, range);
      }
    }
    old_.crc = crc32c::Combine(old_.crc, range.crc, range.bytes);
    old_.next = range.end;
  }
  return old_.next >= end;
}

StatusOr<uint64_t> CompactionHash::Add(const View& view, ChangeId end,
                                       bool tombstones, uint64_t max_bytes,
                                       uint64_t* changes_left, Part* part) {
  uint64_t touched = 0;
  if (part->next >= end) return touched;
  const RevisionKey from(std::exchange(part->next, end), /*tombstone=*/false);
  bool is_revision = true;
  // `extend` adds the value of the row to a checksum. False ends the walk.
  const auto add = [&](std::string_view key, uint64_t bytes,
                       uint64_t touched_bytes, const auto& extend) {
    ChangeId id;
    bool tombstone;
    is_revision = ParseRevisionKey(key, &id, &tombstone);
    if (!is_revision || id >= end) return false;
    if (*changes_left == 0 || touched >= max_bytes) {
      part->next = id;
      return false;
    }
    --*changes_left;
    if (tombstone && !tombstones) return true;
    part->crc = extend(crc32c::Extend(part->crc, key));
    part->bytes += key.size() + bytes;
    touched += key.size() + touched_bytes;
    return true;
  };
  if (const auto* const summed = dynamic_cast<const SummedView*>(&view)) {
    RETURN_IF_ERROR(summed->VisitSums(from.view(), [&](const RowSum& row) {
      return add(row.key, row.bytes, row.touched_bytes, [&](uint32_t crc) {
        return crc32c::Combine(crc, row.crc, row.bytes);
      });
    }));
  } else {
    const auto at = view.NewIterator(Table::kKey);
    for (at->Seek(from.view()); at->Valid(); at->Next()) {
      const std::string_view value = at->value();
      const auto extend = [&](uint32_t crc) {
        return crc32c::Extend(crc, value);
      };
      if (!add(at->key(), value.size(), value.size(), extend)) break;
    }
    RETURN_IF_ERROR(at->status());
  }
  if (is_revision) return touched;
  return DataLossError("the key table has a key that is not a revision");
}

uint32_t CompactionHash::hash() const {
  return crc32c::Combine(old_.crc, new_.crc, new_.bytes);
}

}  // namespace strata::engine
