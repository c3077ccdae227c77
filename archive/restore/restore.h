#ifndef STRATA_ARCHIVE_RESTORE_RESTORE_H_
#define STRATA_ARCHIVE_RESTORE_RESTORE_H_

#include <string>
#include <vector>

#include "archive/format/archive.h"
#include "archive/restore/plan.h"
#include "archive/restore/replay_options.h"
#include "base/status.h"
#include "server/directory/restore.h"

// Restores a point of an archive. These functions block. Their result appears
// whole and durable, or not at all: they work in a temporary directory, which
// the next attempt removes if the process was killed.
//
// Unless `new_revision` is 0, the store moves to that revision, and all earlier
// ones are marked compacted.
namespace strata::archive {

struct Restored {
  Position position = {};                        // in the archive
  Revision revision = {};                        // of the result
  server::RestoredMember member = {};            // if that is a data directory
  std::vector<std::string> cleared_alarms = {};  // see server::ClearAlarms
};

// Makes the data directory of one member of a new cluster. Of `member`, only
// the directories and the cluster's flags are used.
StatusOr<Restored> RestoreDataDir(const Archive& archive,
                                  const RestorePlan& plan,
                                  Revision new_revision,
                                  const server::RestoreOptions& member,
                                  const ReplayOptions& options);

// Writes a file like that of `etcdctl snapshot save`, which must not exist.
StatusOr<Restored> RestoreSnapshotFile(const Archive& archive,
                                       const RestorePlan& plan,
                                       Revision new_revision,
                                       const std::string& path,
                                       const ReplayOptions& options);

// The id of the cluster that RestoreDataDir makes. That of several members
// depends on the origin, so that members which were restored to different
// states refuse each other instead of diverging.
StatusOr<ClusterId> RestoredClusterId(const server::RestoreOptions& member,
                                      const Origin& origin);

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_RESTORE_RESTORE_H_
