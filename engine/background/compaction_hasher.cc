#include "engine/background/compaction_hasher.h"

#include <vector>

#include "base/limits.h"
#include "engine/index/merge_cursor.h"

namespace strata::engine {

// Old changes are hashed after the compaction, or before it if it is going to
// leave nothing.
bool CompactionHasher::BeforeAll(const Keyspace& keyspace, Logger* logger) {
  if (!hash_) return true;
  if (!leaves_any_) {
    const StatusOr<bool> found = FindLeft(keyspace);
    if (!found.ok()) keyspace.damage->NoteIndexDamage();
    if (!found.ok() || !*found) return false;
  }
  return *leaves_any_ || AfterAll(keyspace, logger);
}

bool CompactionHasher::BeforeErase(const Keyspace& keyspace, Revision end,
                                   Logger* logger) {
  return !hash_ ||
         Added(hash_->AddNew(*keyspace.CurrentState()->view, end), logger);
}

bool CompactionHasher::AfterAll(const Keyspace& keyspace, Logger* logger) {
  return !hash_ ||
         Added(hash_->AddOld(*keyspace.CurrentState()->view, known_), logger);
}

// Damage only drops the hash; the scrub and readers of the data report it.
bool CompactionHasher::Added(const StatusOr<bool>& added, Logger* logger) {
  if (added.ok()) return *added;
  logger->Warn("cannot compute the compaction hash",
               {{"error", added.status()}});
  hash_.reset();
  return true;
}

// One step of the search for a key with a change that survives the compaction.
StatusOr<bool> CompactionHasher::FindLeft(const Keyspace& keyspace) {
  const ReaderLock lock(&keyspace.lock);
  const Revision at = hash_->at();
  MergeCursor cursor(keyspace.index.LayersUpTo(at), /*reverse=*/false);
  RETURN_IF_ERROR(cursor.Seek(resume_));
  std::vector<KeyState> last;
  for (size_t n = 0; cursor.Valid() && n < limits::kRangeChunkKeys; ++n) {
    RETURN_IF_ERROR(cursor.Changes(at, at, &last));
    if (!last.empty() && (!last[0].tombstone() || last[0].id.main == at)) {
      leaves_any_ = true;
      return true;
    }
    RETURN_IF_ERROR(cursor.Next());
  }
  if (cursor.Valid()) {
    resume_ = cursor.key();
    return false;
  }
  leaves_any_ = false;
  return true;
}

}  // namespace strata::engine
