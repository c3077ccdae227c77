#pragma once

#include <atomic>
#include <string>

#include "plugins/postgres/connection.h"
#include "plugins/postgres/primary.h"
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
  Primary primary;
  // Tables that vanish later are not created again: that would be a new log.
  std::atomic<bool> found_tables = false;
};

// A connection to a log whose tables exist in a known format. Behind a pooler
// it leaves nothing in the server's session, and expects nothing there. Used by
// one thread at a time.
class Session {
 public:
  explicit Session(Database* database);

  bool IsConnected() { return connection_.CheckOpen(); }
  // Connects, unless the session is connected to the present primary.
  Status Connect();
  // Connects, and runs a statement in a transaction of its own.
  StatusOr<Rows> Run(const std::string& sql, Parameters parameters = {});

  // Connects, and runs a script, which may leave a transaction open.
  Status RunScript(const std::string& script);
  // Runs a statement on the present connection, and fails if that is lost.
  StatusOr<Rows> Continue(const std::string& sql, Parameters parameters = {}) {
    return connection_.Run(sql, parameters);
  }
  Status ContinueScript(const std::string& sql) {
    return connection_.RunScript(sql);
  }
  // The same for a script that sends nothing for a long time.
  Status ContinueSilently(const std::string& sql);

  // Runs a statement if the session is connected, although the instance has
  // stopped, and then closes. Waits only a moment for the outcome.
  void RunAfterStop(const std::string& sql, Parameters parameters);

  // Whether Statements::append may be used. REQUIRES: connected
  bool has_write_function() const { return has_write_function_; }
  // The same for the statements on NAME_alive.
  bool has_alive_table() const { return has_alive_table_; }
  const std::string& sqlstate() const { return sqlstate_; }  // of Run
  // See Connection::unconfirmed.
  const std::string& unconfirmed() const { return connection_.unconfirmed(); }

  // Rolls back an open transaction.
  void Close() { connection_.Close(); }
  // Makes all sessions look for the primary again.
  void Abandon() { connection_.Abandon(); }

 private:
  StatusOr<Rows> RunOnce(const std::string& sql, Parameters parameters);
  Status SetUp();
  Status EnsureTables();
  Status CheckSchema();
  Status Upgrade();

  Database* const database_;
  Connection connection_;
  std::string sqlstate_;
  // Behind a pooler, with another default than READ COMMITTED.
  bool needs_begin_ = false;
  bool has_write_function_ = false;
  bool has_alive_table_ = false;
};

}  // namespace strata::postgres
