#pragma once

#include <string>

#include "node/common/options.h"
#include "node/directory/data_dir.h"
#include "strata/db.h"

namespace strata::embed {

// Replaces the limits that `options` does not set with etcd's.
DbOptions WithEtcdLimits(DbOptions options);
// Replaces them with the defaults for its kind of store. Not for a Member.
DbOptions WithDefaultLimits(DbOptions options);

// The options of the node behind an embedded store. InvalidArgument, naming the
// field, for a value with which the store could not work.
StatusOr<node::NodeOptions> ToNodeOptions(const std::string& directory,
                                          const DbOptions& options);

// Keeps only as much of the log as the next open needs. For a node whose log no
// other member catches up from.
void KeepLogShort(node::NodeOptions* node);

// A database without a log counts: opening it reports the damage.
StatusOr<bool> HasStore(Env* env, const node::DataPaths& paths);

// Enforces DbOptions::create_if_missing and error_if_exists. Changes nothing.
Status CheckExistence(Env* env, const node::NodeOptions& node,
                      const DbOptions& options);

}  // namespace strata::embed
