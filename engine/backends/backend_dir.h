#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/logger.h"
#include "engine/backend.h"
#include "engine/backends/btree_backend.h"
#include "engine/backends/leveldb_backend.h"
#include "strata/storage_options.h"

namespace strata::engine {

std::string_view BackendName(BackendKind kind);  // "btree", "leveldb", "mem"
std::string BackendPath(const std::string& snap, BackendKind kind);

struct BackendOptions {
  BackendKind kind = BackendKind::kBtree;
  BtreeOptions btree = {};
  LeveldbOptions leveldb = {};
  Compression compression = Compression::kNone;  // used by kBtree
};

// The kind of backend that is in `snap`, whatever state it is in; nothing if
// there is none. FailedPrecondition if there are two: a conversion was cut off
// at its last step, and ConvertBackend() finishes it.
StatusOr<std::optional<BackendKind>> FindBackend(Env* env,
                                                 const std::string& snap);

// Opens the backend in `snap`, or makes it if there is none.
// If `snap` holds another kind, returns FailedPrecondition with that kind and
// the command that converts it.
StatusOr<std::unique_ptr<Backend>> OpenBackend(Env* env,
                                               const std::string& snap,
                                               const BackendOptions& options,
                                               Logger* logger);

struct ConvertOptions {
  // The target kind, with the options of both kinds. REQUIRES: not kMem
  BackendOptions to;
  // Keep the old backend as db.replaced or leveldb.replaced. It is never read.
  bool keep_old = false;
  // Called now and then with the rows done and the name of the current phase.
  std::function<void(std::string_view phase, uint64_t rows)> progress = nullptr;
};

struct ConvertResult {
  BackendKind from;
  uint64_t rows = 0;
  uint64_t old_bytes = 0;  // of files
  uint64_t new_bytes = 0;
};

// Turns the backend in `snap` into another kind. Kept: every row of the ten
// tables, and so all that etcd or Strata store, with the applied index. Not
// kept: buckets of other names and bbolt's bucket sequences (etcd has neither),
// free pages, and LevelDB's older versions of rows.
//
// Returns Unavailable if a process has the backend open, and FailedPrecondition
// if it is of the target kind already.
//
// A crash at any moment leaves the old backend or the new one intact:
//
//   1  the copy is made under a temporary name, synced, and read back against
//      the original, row by row
//   2  it gets its name; from here on the directory has two, equal ones, and no
//      server starts on it
//   3  the old one is renamed away, and removed unless `keep_old`
//
// A second run after a crash finishes the job. If it finds two backends, it
// drops the old one only if their rows are equal; otherwise it returns
// FailedPrecondition.
StatusOr<ConvertResult> ConvertBackend(Env* env, const std::string& snap,
                                       const ConvertOptions& options,
                                       Logger* logger);

// Copies the tables of `rows` into a new backend at `path`, in bounded batches,
// and reads them back. Replaces whatever is at `path`. Returns the new size in
// bytes. `options.keep_old` is not used.
StatusOr<uint64_t> CopyToBackend(Env* env, const View& rows,
                                 const std::string& path,
                                 const ConvertOptions& options, Logger* logger);

}  // namespace strata::engine
