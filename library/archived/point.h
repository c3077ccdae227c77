#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/status.h"
#include "extras/archive/restore/plan.h"
#include "library/archived/options.h"
#include "strata/db.h"

namespace strata::archived {

// The running cluster whose past is wanted.
struct LiveCluster {
  uint64_t id = 0;         // 0 accepts the points of all clusters
  Revision revision = {};  // to notice that the archive is behind
};

struct ArchivePoint {
  std::unique_ptr<Db> db;  // as from OpenArchiveDb
  Revision revision;
  std::string timeline;
};

// Chooses the timeline and the revision as a restore would, but also accepts
// the history inside the first base. Reason::kForeignHistory if the point is
// another cluster's, unless this one was restored from it.
StatusOr<ArchivePoint> OpenArchivePoint(Options options,
                                        const archive::Target& target,
                                        const LiveCluster& cluster);

}  // namespace strata::archived
