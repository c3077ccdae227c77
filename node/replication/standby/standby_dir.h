#pragma once

#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "node/common/options.h"
#include "node/directory/data_dir.h"
#include "node/replication/entry_source.h"

// A standby's directory has a database and no log. Its position in the source
// is the database's applied index, which is flushed with the data.
namespace strata::node {

// What a database says about itself.
struct DatabaseSummary {
  LogIndex applied = {};
  Term term = Term(1);  // stays 1 at levels that do not store it
  std::string cluster_version = {};
  Revision revision = {};  // of a store that opens it
};

// The file must not be in use.
StatusOr<DatabaseSummary> SummarizeDatabase(Env* env, const std::string& path,
                                            Logger* logger);

// Fetches a database with a state later than `after` to the
// IncomingDatabasePath of its index. Leaves no file behind if it fails.
StatusOr<DatabaseSummary> FetchStandbyDatabase(
    EntrySource* source, LogIndex after, Env* env,
    const std::string& snap_directory, Logger* logger);

// Opens the directory of a standby of world.source, whose database must exist.
// The standby is the only member of a cluster with an id of its own.
StatusOr<DataDir> OpenStandbyDir(const NodeOptions& options,
                                 const NodeDeps& world);

}  // namespace strata::node
