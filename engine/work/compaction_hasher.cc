#include "engine/work/compaction_hasher.h"

#include <vector>

#include "base/limits.h"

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
  return !hash_ || Added(hash_->AddOld(*keyspace.CurrentState()->view), logger);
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
  KeyIndex::Cursor cursor = keyspace.index.LowerBound(resume_);
  for (size_t n = 0; cursor.Valid() && n < limits::kRangeChunkKeys; ++n) {
    const KeyHistory& history = cursor->history;
    bool leaves = history.Get(hash_->at()).has_value();
    if (!leaves) {
      const std::vector<ChangeId> since = history.Since(hash_->at());
      leaves = !since.empty() && since.front().main == hash_->at();
    }
    if (leaves) {
      leaves_any_ = true;
      return true;
    }
    cursor.Next();
  }
  RETURN_IF_ERROR(cursor.status());
  if (cursor.Valid()) {
    resume_ = cursor->key();
    return false;
  }
  leaves_any_ = false;
  return true;
}

}  // namespace strata::engine
