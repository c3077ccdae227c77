#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "engine/backend.h"
#include "strata/storage_options.h"

namespace strata::engine {

// A LevelDB in a directory of its own, for comparison and for write-heavy
// workloads. No other program can use it as a member's data: etcd neither reads
// nor detects it. Snapshots and ConvertBackend()
// (engine/backends/backend_dir.h) export the data.
//
// The first byte of a row's key is its table's number + 1. The backend's own
// rows begin with byte 0: "format", and "live", the bytes of all keys and
// values, which changes with every batch.
//
// One Write is one LevelDB batch. Sync writes an empty batch with LevelDB's
// sync flag: LevelDB has no sync by itself. A log that LevelDB closes is synced
// by our Env first (google/leveldb#193), so a batch is never durable without
// those before it.
//
// Get() copies the value into the view it was called on; see View::Fork().
// Iterators copy nothing, so a row is valid only until the iterator moves.
// WriteSnapshot holds all rows in memory. A view keeps LevelDB from dropping
// the rows it shows, but not from removing files.
//
// Where this backend falls short of backend.h or of the btree:
// - The newest log's damage looks like a torn tail: what follows it is dropped,
//   acknowledged batches too. The result is still the state after some Write;
//   the store replays the rest from its own log, or refuses to start. Damage in
//   a table file, in an older log or before the last record of the manifest
//   is DataLoss.
// - Damage is named by file and block (4 KiB and more), not by row. Check() and
//   the scrub (which reads only table files) report one error per file. With a
//   damaged manifest the whole directory is refused.
// - A full disk is recoverable if the log runs out of space, because space is
//   reserved before anything is written. If a table file runs out of space in
//   the background, the backend stops, and later Writes are Unavailable.
// - ShrinkStep merges table files, and does nothing without a compactor loop.
// - in_use_bytes is what rows hold, not what files need for them.
//
// Opening makes the directory if it is missing. Unavailable if another process
// has it open; DataLoss, with the file, if it is damaged; FailedPrecondition if
// it is another program's LevelDB. A directory that is refused is left as it
// was, but for its LOCK file.
StatusOr<std::unique_ptr<Backend>> OpenLeveldbBackend(
    Env* env, const std::string& directory, const LeveldbOptions& options,
    Logger* logger);

// Whether `directory` has a LevelDB, whole or damaged.
bool LeveldbExists(Env* env, const std::string& directory);

}  // namespace strata::engine
