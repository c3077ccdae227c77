#ifndef STRATA_INCLUDE_STRATA_REPAIR_H_
#define STRATA_INCLUDE_STRATA_REPAIR_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "strata/env.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

struct RepairProgress {
  // "checking", "searching", "copying", "replaying" or "finishing". A step may
  // be skipped or repeated.
  const char* step = "";
  uint64_t done = 0;
  uint64_t total = 0;  // an upper bound of `done`; 0: unknown
};

struct RepairOptions {
  // The damaged store's log, if it is not in its directory.
  std::string wal_dir = {};
  // Allows the repair of a cluster's member, or of a replication log's copy.
  // While the others have the data, let it rejoin them instead.
  bool quorum_lost = false;
  // Turns authentication off in the result. Required if it may have been on,
  // and the user root is lost.
  bool disable_auth = false;
  // If writes may be lost without a trace, the revision moves at least a
  // billion ahead, so that watchers and caches notice. This prevents that, and
  // is safe only if nothing remembers those writes.
  bool keep_revision = false;
  // The length of each list of keys or revisions in the report.
  uint64_t max_listed = 100'000;
  // Called often, on another thread, while RepairStore waits. Returning false
  // cancels the repair.
  std::function<bool(const RepairProgress&)> progress = nullptr;

  // As in DbOptions.
  uint32_t file_mode = 0600;
  uint32_t directory_mode = 0;
  Env* env = Env::Posix();
};

struct RepairReport {
  struct Key {
    std::string key = {};
    Revision revision = {};  // of its last known change
  };
  struct Revisions {
    Revision first = {};
    Revision last = {};  // inclusive
  };

  // Nothing is lost or uncertain.
  bool complete = false;
  Revision revision = {};  // of the new store
  uint64_t keys = 0;       // in the new store

  // Keys whose current value is lost. The new store has them as deleted.
  uint64_t lost_key_count = 0;
  std::vector<Key> lost_keys = {};
  // Keys that the new store has with an intact value, but that a lost change
  // may have overwritten or deleted, or whose lease is lost. All its other keys
  // have their current value.
  uint64_t uncertain_key_count = 0;
  std::vector<Key> uncertain_keys = {};

  // Revisions with a put whose value is lost. The new store's history has a
  // gap in its place. In both lists, the last range that max_listed allows
  // extends over the further ones.
  std::vector<Revisions> lost_revisions = {};
  // Revisions that may lack changes of unknown keys. Only if there are any can
  // a key be missing without being in lost_keys. A range that ends after
  // `revision` stands for any number of lost later writes.
  std::vector<Revisions> uncertain_revisions = {};

  // Other tables that may lack rows or have outdated ones, such as "lease".
  std::vector<std::string> incomplete_tables = {};
  // For people: what the losses mean, and the first faults that were found.
  std::vector<std::string> warnings = {};
  std::vector<std::string> faults = {};

  // No change up to this revision is lost or uncertain. It is 1 if kept history
  // was lost. The time is that of its write, if it is known.
  Revision complete_revision = {};
  std::optional<Timestamp> complete_time = std::nullopt;
  // The puts of lost_revisions, current or not, in the order of their
  // revisions.
  uint64_t lost_version_count = 0;
  std::vector<Key> lost_versions = {};
  // Keys that have lost their deadline if they had one, and then do not expire.
  uint64_t uncertain_deadline_count = 0;
  std::vector<Key> uncertain_deadlines = {};
};

// Creates a store in `directory` from all that is intact in the database, the
// index files and the log of the closed store `damaged`, which is only read.
// That may also be a backup file.
// The result is a new lineage, as after a restore, and is compressed if the
// source is. Read the report before you use it; a copy is in its file
// repair-report.json.
//
// The store appears complete and durable, or not at all. Returns AlreadyExists
// unless `directory` is missing or empty, NotFound if `damaged` has neither a
// database nor a log, Unavailable if it is open, and FailedPrecondition for the
// LevelDB backend or if an option above is required.
StatusOr<RepairReport> RepairStore(const std::string& damaged,
                                   const std::string& directory,
                                   const RepairOptions& options = {});

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REPAIR_H_
