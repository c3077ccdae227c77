#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "strata/logger.h"
#include "strata/postgres.h"
#include "strata/replication.h"

// The PostgreSQL plug-in for programs with the --replication-* flags.
namespace strata::line {

// NewPostgresReplication, with errors that name the flags, and with
// node::LogServices. `logger` may be
// null.
std::shared_ptr<Replication> NewPostgresLog(const std::string& url,
                                            const PostgresOptions& options,
                                            Logger* logger = nullptr);

// The same error, with each of the library's replication options replaced by
// its flag.
Status WithReplicationFlags(const Status& status);

}  // namespace strata::line
