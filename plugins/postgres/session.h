#ifndef STRATA_PLUGINS_POSTGRES_SESSION_H_
#define STRATA_PLUGINS_POSTGRES_SESSION_H_

#include <atomic>
#include <string>

#include "plugins/postgres/connection.h"
#include "plugins/postgres/statements.h"
#include "plugins/postgres/system.h"
#include "plugins/postgres/values.h"
#include "strata/postgres.h"
#include "strata/status.h"

namespace strata::postgres {

// What the sessions of one instance share. Thread-safe.
struct Database {
  Database(const std::string& connection, const PostgresOptions& given);

  const std::string conninfo;
  const PostgresOptions options;
  const Statements sql;
  Event stop;
  // No statement is run unless this is OK.
  const Status validity;
  // Tables that vanish later are not created again: that would be a new log.
  std::atomic<bool> found_tables = false;
};

// A connection that is configured for the log, whose tables exist in a known
// format. Used by one thread at a time.
class Session {
 public:
  enum class Listen { kNo, kYes };
  explicit Session(Database* database, Listen listen = Listen::kNo);

  // Connects if necessary, and runs a statement in a transaction of its own.
  // All of that takes at most the timeout.
  StatusOr<Rows> Run(const std::string& sql, Parameters parameters = {});

  // Runs a statement on the present connection, and fails if that is lost. For
  // the statements that follow a BEGIN.
  StatusOr<Rows> Continue(const std::string& sql, Parameters parameters = {});

  void AwaitAppend(Deadline deadline) {
    connection_.AwaitNotification(deadline);
  }
  // Rolls back an open transaction.
  void Close() { connection_.Close(); }

 private:
  Status SetUp(Deadline deadline);
  Status EnsureTables(Deadline deadline);

  Database* const database_;
  const Listen listen_;
  Connection connection_;
};

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_SESSION_H_
