#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/replay_options.h"
#include "node/directory/restore.h"

// Restores a point of an archive. These functions block. Their result appears
// whole and durable, or not at all: they work in a temporary directory, which
// the next attempt removes if the process was killed.
//
// Unless `new_revision` is 0, the store moves to that revision, as by
// node::BumpRevision. It is recorded in the archive, so that no other
// restore takes it. If that fails, ReplayOptions::warn gets the error.
//
// The purges that followed the point are repeated: see later_changes.h.
namespace strata::archive {

struct Restored {
  TimelineId timeline = {};
  Position position = {};                        // in the archive
  Revision revision = {};                        // of the result
  node::RestoredMember member = {};              // if that is a data directory
  std::vector<std::string> cleared_alarms = {};  // see node::ClearAlarms
};

struct RestoreRequest {
  Target target = {};
  std::string time_option = {};  // what the user calls Target::time
  int64_t now = 0;               // nanoseconds since 1970
  // Unset: beyond any in the archive. 0: the revision is kept.
  std::optional<Revision> new_revision = std::nullopt;
  node::RestoreOptions member = {};
};

// The whole restore of a cluster of one: checks the request, plans it, and
// calls RestoreDataDir. ReplayOptions::warn also gets the plan's warnings.
StatusOr<Restored> RestoreArchive(const Archive& archive,
                                  const RestoreRequest& request,
                                  const ReplayOptions& options);

// InvalidArgument, naming `option`, if `time` is later than both `now` and the
// end of the archive. Warns if the archive ends in the future.
Status CheckRestoreTime(const Catalog& catalog, int64_t time, int64_t now,
                        const std::string& option,
                        const ReplayOptions& options);

// Makes the data directory of one member of a new cluster. The fields of
// `member` that describe a snapshot or a revision must not be set.
StatusOr<Restored> RestoreDataDir(const Archive& archive,
                                  const RestorePlan& plan,
                                  Revision new_revision,
                                  const node::RestoreOptions& member,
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
StatusOr<ClusterId> RestoredClusterId(const node::RestoreOptions& member,
                                      const Origin& origin);

}  // namespace strata::archive
