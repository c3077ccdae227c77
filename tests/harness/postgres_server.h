#pragma once

#include <sys/types.h>

#include <string>

namespace strata {

// A PostgreSQL server and a relay in front of it, for C++ tests. It runs
// tests/harness/postgres.py, which removes both when this object or the process
// ends. Any failure aborts the test. Used by one thread at a time.
class PostgresServer {
 public:
  PostgresServer();
  ~PostgresServer();
  PostgresServer(const PostgresServer&) = delete;
  PostgresServer& operator=(const PostgresServer&) = delete;

  const std::string& conninfo() const { return conninfo_; }
  const std::string& relayed_conninfo() const { return relayed_conninfo_; }

  // For the server: start, stop, restart, kill, enable_tls, require_standby,
  // promote, "sql_at PORT SQL", "configure NAME=VALUE" and "end_waits
  // cancel|terminate"; and add_standby and "add_pooler SIZE", which return a
  // port. "standby COMMAND" is for the newest standby. For the relay: cut,
  // silence, stall_before_commit, heal, "throttle BYTES_PER_SECOND" and
  // forwarded_bytes.
  std::string Do(const std::string& command);
  // Runs one line of SQL as the superuser. Returns the rows with ; between
  // them, and | between columns.
  std::string Sql(const std::string& sql) { return Do("sql " + sql); }

 private:
  pid_t child_ = 0;
  int socket_ = -1;  // the child's standard input and output
  std::string conninfo_;
  std::string relayed_conninfo_;
};

}  // namespace strata
