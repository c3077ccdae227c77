#ifndef STRATA_INCLUDE_STRATA_RESTORE_H_
#define STRATA_INCLUDE_STRATA_RESTORE_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "strata/archive_options.h"
#include "strata/env.h"
#include "strata/logger.h"
#include "strata/status.h"
#include "strata/storage_options.h"
#include "strata/types.h"

namespace strata {

struct RestoreBackupOptions {
  // For an archive: the point to restore, even if it was compacted later. Set
  // at most one; with neither, it is the latest.
  std::optional<Revision> to_revision = std::nullopt;
  std::optional<std::chrono::system_clock::time_point> to_time = std::nullopt;
  // A timeline's id, or its first digits. Required if several lineages fit;
  // the error then lists them.
  std::string timeline = {};

  // By default the revision moves at least a billion beyond the backup's, so
  // that watchers and caches notice the restore. The history stays. Keeping the
  // revision is safe only if nothing remembers a later one.
  bool keep_revision = false;

  // As in ArchiveOptions.
  std::string archive_key_file = {};
  S3Options s3 = {};

  // As in DbOptions.
  uint32_t file_mode = 0600;
  uint32_t directory_mode = 0;
  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
  // With kZstd the store is compressed while it is written, so the disk needs
  // no space for its plain size. Open it with the same setting.
  Compression compression = Compression::kNone;

  // A restore of an archive repeats the purges that followed its point, and
  // deletes each key whose value they have removed. This takes them back.
  bool keep_purged = false;
  // Accepts a point of an archive from before authentication was turned on.
  // Without it, the restore returns FailedPrecondition.
  bool disable_auth = false;
};

// Creates a store in `directory` from `source`: the path of a snapshot file, or
// the URL of an archive ("file:///directory", "s3://bucket/prefix"). Returns
// the revision that the restored state had in the original store. Open the
// result with Db::Open, or start it as the first Member of a new cluster.
//
// The store appears complete and durable, or not at all. Returns AlreadyExists
// unless `directory` is missing or empty, NotFound if the source holds no
// backup, OutOfRange if the archive lacks the point, and DataLoss for damage.
// The files belong to the caller's user, even if that is root.
StatusOr<Revision> RestoreBackup(const std::string& source,
                                 const std::string& directory,
                                 const RestoreBackupOptions& options = {});

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_RESTORE_H_
