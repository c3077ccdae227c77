#pragma once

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

// `verbose` is libpq's message with PQERRORS_VERBOSE, which is the only place
// where it reports the SQLSTATE of a failed login. Without one, and unless the
// server asked for a password and there was none, the error is Unavailable.
Status LoginError(std::string_view verbose, bool needs_password);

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
