#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/replay_options.h"
#include "node/directory/restore.h"
#include "strata/archive_options.h"

namespace strata::server {

// What a member's archive knows of the time after the data from which the
// member is about to continue. An outage of the archive must block neither a
// recovery nor a restore, so an unreadable archive counts as empty. Used by one
// thread; all calls block.
class OwnArchive {
 public:
  // Reads the catalog, for ten seconds at most. The URL may be empty.
  OwnArchive(const ArchiveOptions& options, Env* env, Logger* logger);

  // The highest revision that is archived, or that a restore has reserved.
  Revision HighestRevision() const { return catalog_.HighestRevision(); }

  // For the restore of a snapshot file. Makes its default jump end beyond
  // HighestRevision. FailedPrecondition if the file's cluster has since purged
  // keys, or turned authentication on. To find that out, it replays the end of
  // the archive inside the data directory.
  Status PrepareRestore(
      node::RestoreOptions* restore,
      std::function<Status(const archive::Progress&)> progress) const;

 private:
  Status ReadCatalog(const ArchiveOptions& options);

  Env* const env_;
  Logger* const logger_;
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("own-archive");
  std::optional<archive::OpenedArchive> opened_;
  archive::Catalog catalog_;
};

}  // namespace strata::server
