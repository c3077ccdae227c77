#include "plugins/postgres/errors.h"

#include <chrono>
#include <memory>

#include "plugins/postgres/libpq.h"
#include "plugins/postgres/libpq_api.h"

namespace strata::postgres {
namespace {

struct Advice {
  std::string_view pattern;
  Code code = Code::kUnavailable;
  std::string_view text;
};

constexpr std::string_view kCheckLogin =
    "check the user and password in the connection string";

constexpr std::string_view kCheckPooler =
    "a connection pooler that could not be detected shares this session with "
    "other clients; put it in session mode, or connect directly";

// By a part of the message; the first match counts.
constexpr Advice kConnectAdvice[] = {
    {"authentication failed", Code::kUnauthenticated, kCheckLogin},
    {"no password supplied", Code::kUnauthenticated, kCheckLogin},
    {"FATAL: role \"", Code::kUnauthenticated, kCheckLogin},
    {"pg_hba.conf", Code::kUnauthenticated,
     "allow this host and user in the server's pg_hba.conf"},
    {"permission denied for database", Code::kPermissionDenied,
     "grant CONNECT on the database to this role"},
    {"not currently accepting", Code::kUnavailable,
     "the instance continues when the database allows connections again"},
    {"FATAL: database \"", Code::kFailedPrecondition,
     "create the database, or correct dbname in the connection string"},
    {"session is read-only", Code::kUnavailable,
     "name the primary in the connection string; a standby is never used"},
    {"too many", Code::kUnavailable,
     "raise the connection limit; an instance uses up to 7 connections"},
    {"reserved for", Code::kUnavailable,
     "raise max_connections; an instance uses up to 7 connections"},
    {"invalid port number", Code::kInvalidArgument,
     "correct the connection string"},
    {"invalid integer value", Code::kInvalidArgument,
     "correct the connection string"},
    {"invalid sslmode", Code::kInvalidArgument,
     "correct the connection string"},
};

// By a prefix of the SQLSTATE.
constexpr Advice kStatementAdvice[] = {
    {"42501", Code::kPermissionDenied,
     "grant this role CREATE on the schema, or SELECT, INSERT, UPDATE and "
     "DELETE on the existing tables"},
    {"3F000", Code::kFailedPrecondition,
     "create a schema that this role may use, and put it in the search_path"},
    {"42P07", Code::kFailedPrecondition,
     "choose another PostgresOptions::name"},
    {"42P05", Code::kUnavailable, kCheckPooler},
    {"26000", Code::kUnavailable, kCheckPooler},
    {"42", Code::kFailedPrecondition,
     "the log's tables were dropped or altered; restore them"},
    {kNoReplicaIdentity, Code::kFailedPrecondition,
     "a publication includes the table; start one instance as the table's "
     "owner, or run ALTER TABLE ... REPLICA IDENTITY FULL"},
    {"53100", Code::kUnavailable, "free disk space on the database server"},
    {"XX001", Code::kDataLoss, "repair or restore the database"},
};

bool Contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::string OneLine(std::string_view message) {
  std::string line;
  bool gap = false;
  for (const char c : message) {
    const bool blank = c == ' ' || c == '\n' || c == '\t';
    if (!blank && gap && !line.empty()) line += ' ';
    if (!blank) line += c;
    gap = blank;
  }
  return line;
}

Status WithAdvice(const std::string& message, const Advice& advice) {
  return Status(advice.code, message + "; " + std::string(advice.text));
}

// Whether an @ or / in a URI's password would end it early.
bool IsAmbiguousUri(std::string_view text) {
  if (!text.starts_with("postgres://") && !text.starts_with("postgresql://")) {
    return false;
  }
  text.remove_prefix(text.find("://") + 3);
  const size_t last_at = text.rfind('@');
  return last_at != std::string_view::npos &&
         text.find_first_of("@/") != last_at;
}

}  // namespace

Status CheckConnectionString(const std::string& connection) {
  STRATA_RETURN_IF_ERROR(LoadLibpq());
  // libpq's own message is not used, because it quotes the string.
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(connection.c_str(), nullptr), PQconninfoFree);
  if (options == nullptr || IsAmbiguousUri(connection) ||
      connection.find('\0') != std::string::npos) {
    return InvalidArgumentError(
        "the connection string is malformed; write \"host=H dbname=D user=U\" "
        "with special values in single quotes, or \"postgresql://U@H/D\" with "
        "special characters percent-encoded");
  }
  for (const PQconninfoOption* option = options.get();
       option->keyword != nullptr; ++option) {
    // In "user= password=x", the user is "password=x".
    if (option->val != nullptr && !Contains(option->keyword, "password") &&
        Contains(option->val, "password=")) {
      return InvalidArgumentError(
          "the connection string's " + std::string(option->keyword) +
          " includes the password; check for an empty value or a missing "
          "space");
    }
  }
  return Status::Ok();
}

Status ConnectError(std::string_view message) {
  const std::string line = OneLine(message);
  for (const Advice& advice : kConnectAdvice) {
    if (Contains(line, advice.pattern)) return WithAdvice(line, advice);
  }
  return UnavailableError(line);
}

Status StatementError(std::string_view sqlstate, std::string_view message) {
  const std::string line = OneLine(message);
  if (sqlstate.empty()) return UnavailableError("connection lost: " + line);
  for (const Advice& advice : kStatementAdvice) {
    if (sqlstate.starts_with(advice.pattern)) return WithAdvice(line, advice);
  }
  return UnavailableError(line + " (SQLSTATE " + std::string(sqlstate) + ")");
}

Status UnconfirmedError(std::string_view warning) {
  return UnavailableError("no synchronous standby has confirmed the commit (" +
                          OneLine(warning) + "); check pg_stat_replication");
}

Status SilenceError(const std::string& server, Duration timeout,
                    std::string_view setting) {
  return UnavailableError(
      "the database (" + server + ") did not respond within " +
      std::to_string(timeout / std::chrono::milliseconds(1)) + " ms (" +
      std::string(setting) +
      "); check the server, its synchronous standbys and the network");
}

Status StoppedError() { return UnavailableError("the plug-in is stopped"); }

}  // namespace strata::postgres
