#ifndef STRATA_PLUGINS_POSTGRES_ERRORS_H_
#define STRATA_PLUGINS_POSTGRES_ERRORS_H_

#include <string>
#include <string_view>

#include "strata/status.h"
#include "strata/types.h"

// Turns libpq's errors into a Status that says what to do next.
namespace strata::postgres {

// SQLSTATE codes.
inline constexpr std::string_view kLockNotAvailable = "55P03";
inline constexpr std::string_view kNoReplicaIdentity = "55000";
inline constexpr std::string_view kUndefinedTable = "42P01";
inline constexpr std::string_view kUndefinedFunction = "42883";
inline constexpr std::string_view kUndefinedColumn = "42703";

// Refuses a connection string that is malformed, or that libpq would split so
// that a part of the password appears in its errors. Never quotes the string.
Status CheckConnectionString(const std::string& connection);

// libpq reports no SQLSTATE for a failed login, so the code is chosen by the
// English message. Any other message is Unavailable.
Status ConnectError(std::string_view message);

// `sqlstate` is empty if the connection failed.
Status StatementError(std::string_view sqlstate, std::string_view message);

// For a commit that ended with `warning` instead of the standbys' confirmation.
Status UnconfirmedError(std::string_view warning);

// For a `server` that has sent and received nothing for `timeout`, which
// `setting` changes.
Status SilenceError(const std::string& server, Duration timeout,
                    std::string_view setting = "PostgresOptions::timeout");

Status StoppedError();

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_ERRORS_H_
