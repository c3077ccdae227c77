#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "strata/status.h"

struct pg_conn;  // libpq's PGconn

// libpq's connection strings. No error quotes a value, which may be a part of
// the password. REQUIRES, except in CheckConnectionString: libpq is loaded
namespace strata::postgres {

using Keywords = std::map<std::string, std::string>;

// Refuses a connection string with which libpq could never connect, and names
// the parameter if it can.
Status CheckConnectionString(const std::string& connection);

// The parameters that the string gives; none if it is malformed.
Keywords ParseConnectionString(const std::string& connection);
// Those of a connection, with the environment's and the service file's.
Keywords KeywordsOf(pg_conn* connection);

bool IsUri(std::string_view connection);
bool IsLibpqKeyword(std::string_view keyword);
// Whether an @ or / in a URI's password may have ended it early. libpq's errors
// would then quote the rest as the host or the database.
bool MayMisplacePassword(std::string_view connection);

std::vector<std::string> SplitAt(std::string_view text, char separator);

}  // namespace strata::postgres
