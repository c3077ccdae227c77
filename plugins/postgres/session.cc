#include "plugins/postgres/session.h"

#include <chrono>
#include <string_view>
#include <vector>

#include "plugins/postgres/conninfo.h"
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

Session::Session(Database* database)
    : database_(database),
      connection_(database->conninfo, database->options.timeout,
                  &database->primary, &database->stop) {}

Status Session::Connect() {
  STRATA_RETURN_IF_ERROR(database_->validity);
  if (connection_.CheckOpen()) return Status::Ok();
  Status ready = SetUp();
  if (!ready.ok()) connection_.Close();
  return ready;
}

StatusOr<Rows> Session::Run(const std::string& sql, Parameters parameters) {
  sqlstate_.clear();
  STRATA_RETURN_IF_ERROR(Connect());
  const Deadline deadline = DeadlineAfter(database_->options.timeout);
  while (true) {
    StatusOr<Rows> rows = RunOnce(sql, parameters);
    // A failover behind a pooler may have lost the upgrade.
    if (sqlstate_ == kUndefinedFunction || sqlstate_ == kUndefinedTable)
      connection_.Close();
    // The server has rolled such a statement back, so it is safe to repeat.
    if (sqlstate_ != kLockNotAvailable) return rows;
    connection_.Run(database_->sql.end_stalled_sessions).status().IgnoreError();
    if (HasPassed(deadline)) break;
    STRATA_RETURN_IF_ERROR(Connect());
  }
  // On a replaced primary, the holder waits for its standby for ever.
  connection_.Abandon();
  return UnavailableError(
      "timed out waiting for a lock on the log's tables; pg_stat_activity "
      "shows the session that holds it, and what that is waiting for, such as "
      "a synchronous standby (SyncRep)");
}

StatusOr<Rows> Session::RunOnce(const std::string& sql, Parameters parameters) {
  sqlstate_.clear();
  if (needs_begin_) {
    STRATA_RETURN_IF_ERROR(connection_.RunScript(database_->sql.begin));
  }
  StatusOr<Rows> rows = connection_.Run(sql, parameters);
  sqlstate_ = connection_.sqlstate();
  if (!needs_begin_) return rows;
  const Status ended = connection_.RunScript(rows.ok() ? "COMMIT" : "ROLLBACK");
  if (rows.ok()) STRATA_RETURN_IF_ERROR(ended);
  return rows;
}

Status Session::RunScript(const std::string& script) {
  STRATA_RETURN_IF_ERROR(Connect());
  return connection_.RunScript(script);
}

Status Session::ContinueSilently(const std::string& sql) {
  connection_.SetLimits(std::chrono::minutes(10), &database_->stop);
  Status status = connection_.RunScript(sql);
  connection_.SetLimits(database_->options.timeout, &database_->stop);
  return status;
}

void Session::RunAfterStop(const std::string& sql, Parameters parameters) {
  const Event never;
  connection_.SetLimits(std::chrono::milliseconds(250), &never);
  if (connection_.CheckOpen()) RunOnce(sql, parameters).status().IgnoreError();
  connection_.Close();
  connection_.SetLimits(database_->options.timeout, &database_->stop);
}

Status Session::SetUp() {
  const Statements& sql = database_->sql;
  STRATA_RETURN_IF_ERROR(connection_.Open());
  STRATA_ASSIGN_OR_RETURN(const Rows server, connection_.Run(sql.describe));
  const bool pooled = server.Number(0, 0) != connection_.announced_pid();
  needs_begin_ = pooled && server.Number(0, 1) == 0;
  // A service that hides its write-ahead log refuses this statement.
  const StatusOr<Rows> timeline = connection_.Run(sql.timeline);
  if (connection_.sqlstate().empty()) STRATA_RETURN_IF_ERROR(timeline.status());
  STRATA_RETURN_IF_ERROR(
      connection_.Adopt(timeline.ok() ? timeline->Number(0, 0) : 0));
  if (!pooled) {
    STRATA_RETURN_IF_ERROR(connection_.RunScript(sql.configure_session));
  }
  STRATA_RETURN_IF_ERROR(EnsureTables());
  STRATA_RETURN_IF_ERROR(Upgrade());
  if (!pooled) connection_.PrepareStatements();
  return Status::Ok();
}

// Only the owner of the tables upgrades them. If that fails, the session can
// still read them, and the next one tries again.
Status Session::Upgrade() {
  const Statements& sql = database_->sql;
  STRATA_ASSIGN_OR_RETURN(Rows state, connection_.Run(sql.upgrade_state));
  enum { kHasFunction, kHasIdentities, kIsOwner, kMayUseAlive, kHasTrigger };
  std::vector<std::string> scripts;
  if (state.Number(0, kHasFunction) == 0) scripts.push_back(sql.create_write);
  if (state.IsNull(0, kMayUseAlive)) scripts.push_back(sql.create_alive);
  if (state.Number(0, kHasTrigger) == 0) scripts.push_back(sql.create_keep);
  if (state.Number(0, kHasIdentities) == 0) {
    scripts.insert(scripts.end(), sql.set_identities.begin(),
                   sql.set_identities.end());
  }
  if (state.Number(0, kIsOwner) != 0 && !scripts.empty()) {
    for (const std::string& script : scripts)
      connection_.RunScript(script).IgnoreError();
    STRATA_ASSIGN_OR_RETURN(state, connection_.Run(sql.upgrade_state));
  }
  has_write_function_ = state.Number(0, kHasFunction) != 0;
  has_alive_table_ = state.Number(0, kMayUseAlive) != 0;
  return Status::Ok();
}

Status Session::EnsureTables() {
  const Statements& sql = database_->sql;
  const Deadline deadline = DeadlineAfter(database_->options.timeout);
  const bool may_create = !database_->found_tables;
  StatusOr<Rows> format = connection_.Run(sql.format);
  while (may_create && connection_.sqlstate() == kUndefinedTable) {
    // One transaction creates everything. If several sessions try, one wins,
    // and the others fail once it has committed.
    Status created = connection_.RunScript(sql.create_tables);
    const bool still_waiting =
        connection_.sqlstate() == kLockNotAvailable && !HasPassed(deadline);
    format = connection_.Run(sql.format);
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
  return database_->found_tables ? Status::Ok() : CheckSchema();
}

// Creating tables in the first schema would be no safer than refusing: that
// schema may be new, and the instance would then begin an empty store.
Status Session::CheckSchema() {
  STRATA_ASSIGN_OR_RETURN(const Rows rows,
                          connection_.Run(database_->sql.locate));
  const std::string schema(rows.Bytes(0, 0));
  const std::string first(rows.Bytes(0, 1));
  if (schema != first && rows.Number(0, 2) != 0) {
    return FailedPreconditionError(
        "the search_path begins with the schema " + first +
        ", but the log's tables are in the schema " + schema +
        ". To use that store, put " + schema +
        " first. For a separate store, remove " + schema +
        " from the search_path, or choose another PostgresOptions::name");
  }
  Logger* const logger = database_->options.logger;
  if (database_->found_tables.exchange(true) || logger == nullptr) {
    return Status::Ok();
  }
  if (schema == first) {
    logger->Info("found the tables of the replication log",
                 {{"schema", schema}});
  } else {
    logger->Warn(
        "using a store that is not in the first schema of the search_path; "
        "put its schema first, or remove that for a separate store",
        {{"schema", schema}, {"first-schema", first}});
  }
  return Status::Ok();
}

}  // namespace strata::postgres
