#include "engine/keyspace/compaction_hash.h"

#include <algorithm>

#include "base/crc32c.h"

namespace strata::engine {
namespace {

// Limits of one step, which is short if the changes are in memory.
constexpr uint64_t kStepChanges = 4096;
constexpr uint64_t kStepBytes = 1 << 20;

}  // namespace

CompactionHash::CompactionHash(Revision previous, Revision at)
    : previous_(previous), at_(at) {
  old_.crc = crc32c::Value(TableName(Table::kKey));
  new_.next.main = std::max(previous + 1, Revision(0));
}

StatusOr<bool> CompactionHash::AddNew(const View& view, Revision end) {
  return Add(view, end, /*tombstones=*/true, &new_);
}

StatusOr<bool> CompactionHash::AddOld(const View& view) {
  return Add(view, previous_, /*tombstones=*/false, &old_);
}

StatusOr<bool> CompactionHash::Add(const View& view, Revision end,
                                   bool tombstones, Part* part) {
  if (part->next.main > end) return true;
  const auto at = view.NewIterator(Table::kKey);
  at->Seek(RevisionKey(part->next, /*tombstone=*/false).view());
  const uint64_t bytes_before = part->bytes;
  for (uint64_t changes = 0; at->Valid(); at->Next(), ++changes) {
    ChangeId id;
    bool tombstone;
    if (!ParseRevisionKey(at->key(), &id, &tombstone)) {
      return DataLossError("the key table has a key that is not a revision");
    }
    if (id.main > end) break;
    part->next = id;
    if (changes == kStepChanges || part->bytes - bytes_before >= kStepBytes) {
      return false;
    }
    if (tombstone && !tombstones) continue;
    part->crc = crc32c::Extend(part->crc, at->key());
    part->crc = crc32c::Extend(part->crc, at->value());
    part->bytes += at->key().size() + at->value().size();
  }
  RETURN_IF_ERROR(at->status());
  part->next = {end + 1, 0};
  return true;
}

uint32_t CompactionHash::hash() const {
  return crc32c::Combine(old_.crc, new_.crc, new_.bytes);
}

}  // namespace strata::engine
