#include "plugins/postgres/errors.h"

#include <chrono>

#include "plugins/postgres/conninfo.h"

namespace strata::postgres {
namespace {

struct Advice {
  std::string_view pattern;
  Code code = Code::kUnavailable;
  std::string_view text;
};

constexpr std::string_view kInvalidPassword = "28P01";
constexpr std::string_view kCheckLogin =
    "check the user and password in the connection string";

constexpr std::string_view kCheckPooler =
    "a connection pooler that could not be detected shares this session with "
    "other clients; put it in session mode, or connect directly";

// By the SQLSTATE.
constexpr Advice kLoginAdvice[] = {
    {kInvalidPassword, Code::kUnauthenticated, kCheckLogin},
    {"28000", Code::kUnauthenticated,
     "check the user and password in the connection string, and that the "
     "server's pg_hba.conf allows this host and user"},
    {"42501", Code::kPermissionDenied,
     "grant CONNECT on the database to this role"},
    {"55000", Code::kUnavailable,
     "the instance continues when the database allows connections again"},
    {"3D000", Code::kFailedPrecondition,
     "create the database, or correct dbname in the connection string"},
    {"53300", Code::kUnavailable,
     "raise max_connections or the connection limit; an instance uses up to 7 "
     "connections"},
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

// A verbose error begins with "SEVERITY:  SQLSTATE: ". Removes that code from
// `line`, and returns it.
std::string TakeSqlstate(std::string* line) {
  const size_t colon = line->find(":  ");
  if (colon == std::string::npos) return "";
  const size_t start = colon + 3;
  const size_t end =
      line->find_first_not_of("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ", start);
  if (end != start + 5 || line->compare(end, 2, ": ") != 0) return "";
  std::string sqlstate = line->substr(start, 5);
  line->erase(start, 7);
  return sqlstate;
}

// A verbose error ends with a line such as "LOCATION:  Function, file.c:12".
bool IsSourceLocation(std::string_view line) {
  return line.substr(0, line.find_last_not_of("0123456789") + 1)
      .ends_with(".c:");
}

}  // namespace

Status LoginError(std::string_view verbose, bool needs_password) {
  std::string message;
  std::string sqlstate(needs_password ? kInvalidPassword : "");
  for (std::string& line : SplitAt(verbose, '\n')) {
    if (IsSourceLocation(line)) continue;
    // There is one error for each attempt, such as with and without TLS.
    if (std::string code = TakeSqlstate(&line); !code.empty()) sqlstate = code;
    message += line + " ";
  }
  for (const Advice& advice : kLoginAdvice) {
    if (sqlstate == advice.pattern) return WithAdvice(OneLine(message), advice);
  }
  return UnavailableError(OneLine(message));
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
