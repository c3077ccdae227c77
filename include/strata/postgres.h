#ifndef STRATA_INCLUDE_STRATA_POSTGRES_H_
#define STRATA_INCLUDE_STRATA_POSTGRES_H_

#include <chrono>
#include <memory>
#include <string>

#include "strata/logger.h"
#include "strata/replication.h"
#include "strata/types.h"

// Replication through a PostgreSQL database. This is a separate library:
// strata-postgres for pkg-config, Strata::postgres for CMake, and
// //plugins/postgres for Bazel. docs/postgres.md is the manual.
namespace strata {

struct PostgresOptions {
  // Instances with the same name share a log; other names are independent. It
  // is the prefix of the tables: 1 to 40 characters of a-z, 0-9 and _.
  std::string name = "strata";
  // A call fails with Unavailable if no byte moves to or from the database for
  // this long. From 100 ms to 1 hour.
  Duration timeout = std::chrono::seconds(5);
  // Another instance takes over when the leader has not called IsLeader for
  // this long, by the database's clock. From 100 ms to 1 hour.
  Duration leader_ttl = std::chrono::seconds(3);
  // Learns in which schema the tables were found, with a warning if that is not
  // the first of the search_path. May be null; must outlive the plug-in's
  // calls.
  Logger* logger = nullptr;
};

// Returns a plug-in for DbOptions::replication. `connection` is a libpq
// connection string or URI, such as "host=db dbname=app user=app".
//
// The plug-in connects when it is first called, creates its tables if they are
// missing, and reconnects by itself. It never uses a standby, and reports no
// entry before the synchronous standbys have it, whatever the database's
// default for synchronous_commit is. Its calls return:
//
//   Unavailable         the database is unreachable or does not respond
//   InvalidArgument     `connection` or an option is invalid
//   Unauthenticated     the login failed
//   PermissionDenied    the role lacks a privilege
//   FailedPrecondition  the database is missing, or the tables were dropped or
//                       have another format
//   DataLoss            the database lost entries that this object has read
//
// No error contains the password.
std::shared_ptr<Replication> NewPostgresReplication(
    const std::string& connection, const PostgresOptions& options = {});

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_POSTGRES_H_
