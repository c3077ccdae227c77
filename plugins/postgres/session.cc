#include "plugins/postgres/session.h"

#include <chrono>
#include <string_view>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

Status CheckDuration(std::string_view field, Duration value) {
  if (value >= std::chrono::milliseconds(100) &&
      value <= std::chrono::hours(1)) {
    return Status::Ok();
  }
  return InvalidArgumentError("PostgresOptions::" + std::string(field) +
                              " must be from 100 ms to 1 hour");
}

Status CheckDatabase(const Database& database) {
  const std::string& name = database.options.name;
  // The name becomes part of SQL text.
  if (name.empty() || name.size() > 40 ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") !=
          std::string::npos) {
    return InvalidArgumentError(
        "PostgresOptions::name must be 1 to 40 characters of a-z, 0-9 and _");
  }
  STRATA_RETURN_IF_ERROR(CheckDuration("timeout", database.options.timeout));
  STRATA_RETURN_IF_ERROR(
      CheckDuration("leader_ttl", database.options.leader_ttl));
  STRATA_RETURN_IF_ERROR(CheckConnectionString(database.conninfo));
  return database.stop.status();
}

}  // namespace

Database::Database(const std::string& connection, const PostgresOptions& given)
    : conninfo(connection),
      options(given),
      sql(given),
      validity(CheckDatabase(*this)) {}

Session::Session(Database* database, Listen listen)
    : database_(database),
      listen_(listen),
      connection_(database->conninfo, database->options.timeout,
                  &database->stop) {}

StatusOr<Rows> Session::Run(const std::string& sql, Parameters parameters) {
  STRATA_RETURN_IF_ERROR(database_->validity);
  const Deadline deadline = DeadlineAfter(database_->options.timeout);
  if (!connection_.CheckOpen()) {
    if (Status ready = SetUp(deadline); !ready.ok()) {
      connection_.Close();
      return ready;
    }
  }
  StatusOr<Rows> rows = connection_.Run(sql, parameters, deadline);
  while (connection_.sqlstate() == kLockNotAvailable) {
    // The server has rolled the statement back, so it is safe to repeat.
    connection_.Run(database_->sql.end_stalled_sessions, {}, deadline)
        .status()
        .IgnoreError();
    rows = connection_.Run(sql, parameters, deadline);
    if (!rows.ok() && HasPassed(deadline)) {
      return UnavailableError(
          "timed out waiting for a lock on the log's tables; pg_stat_activity "
          "shows the session that holds it, and what that is waiting for");
    }
  }
  return rows;
}

StatusOr<Rows> Session::Continue(const std::string& sql,
                                 Parameters parameters) {
  return connection_.Run(sql, parameters,
                         DeadlineAfter(database_->options.timeout));
}

Status Session::SetUp(Deadline deadline) {
  STRATA_RETURN_IF_ERROR(connection_.Open(deadline));
  STRATA_RETURN_IF_ERROR(
      connection_.RunScript(database_->sql.configure_session, deadline));
  STRATA_RETURN_IF_ERROR(EnsureTables(deadline));
  if (listen_ == Listen::kNo) return Status::Ok();
  return connection_.RunScript(database_->sql.listen, deadline);
}

Status Session::EnsureTables(Deadline deadline) {
  const Statements& sql = database_->sql;
  const bool may_create = !database_->found_tables;
  StatusOr<Rows> format = connection_.Run(sql.format, {}, deadline);
  while (may_create && connection_.sqlstate() == kUndefinedTable) {
    // One transaction creates everything. If several sessions try, one wins,
    // and the others fail once it has committed.
    Status created = connection_.RunScript(sql.create_tables, deadline);
    const bool still_waiting = connection_.sqlstate() == kLockNotAvailable;
    format = connection_.Run(sql.format, {}, deadline);
    if (!format.ok() && !created.ok() && !still_waiting) {
      return created.WithContext("cannot create the tables");
    }
  }
  if (!format.ok() && connection_.sqlstate() != kUndefinedColumn) {
    return format.status();
  }
  const std::string table = "table " + database_->options.name + "_meta";
  if (!format.ok() || format->size() != 1) {
    return FailedPreconditionError(
        table + " is not Strata's; choose another PostgresOptions::name");
  }
  if (format->Number(0, 0) != kFormat) {
    return FailedPreconditionError(
        table + " has format " + std::to_string(format->Number(0, 0)) +
        ", but this version of Strata supports only format " +
        std::to_string(kFormat) + "; use the version that created it");
  }
  database_->found_tables = true;
  return Status::Ok();
}

}  // namespace strata::postgres
