#pragma once

#include "base/status.h"
#include "node/cluster/lineage/data_summary.h"
#include "node/cluster/rejoin/context.h"
#include "node/directory/log_summary.h"

// Describes the data of a member that runs no node. Changes no file.
namespace strata::node::rejoin {

// Quick, unless the directory was restored and has had no leader since.
StatusOr<Lineage> ReadLineage(const Context& context, const LogSummary& log);

// Adds the revision and the keys. It may read the whole database.
Status CountKeys(const Context& context, DataSummary* data);

}  // namespace strata::node::rejoin
