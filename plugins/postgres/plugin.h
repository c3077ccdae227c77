#ifndef STRATA_PLUGINS_POSTGRES_PLUGIN_H_
#define STRATA_PLUGINS_POSTGRES_PLUGIN_H_

#include <memory>
#include <string>

#include "strata/logger.h"
#include "strata/postgres.h"
#include "strata/replication.h"

// The plug-in as Strata's own programs use it.
namespace strata::postgres {

// NewPostgresReplication. `logger` may be null, and must outlive the calls.
std::shared_ptr<Replication> NewPlugin(const std::string& connection,
                                       const PostgresOptions& options,
                                       Logger* logger);

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_PLUGIN_H_
