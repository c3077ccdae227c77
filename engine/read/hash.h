#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "engine/read/keyspace.h"
#include "engine/requests.h"
#include "strata/level.h"

// etcd's hashes of the store, byte for byte, used to compare members. Any
// thread. They are slow, but hold the lock for only a chunk of keys at a time.
namespace strata::engine {

// Hashes the key table up to `revision` (0: the current one). At the revision
// of a recent compaction, returns the hash that the compaction recorded.
StatusOr<HashKvResult> HashUpTo(const Keyspace& keyspace, Revision revision);

// The hashes recorded by recent compactions, oldest first.
std::vector<HashKvResult> CompactionHashes(const Keyspace& keyspace);
// Called by background work at the end of a compaction.
void KeepCompactionHash(Keyspace* keyspace, const CompactionHash& hash);

// Hashes all tables, except the records of how far the log was applied.
StatusOr<uint32_t> HashTables(const View& view, Level level);

}  // namespace strata::engine
