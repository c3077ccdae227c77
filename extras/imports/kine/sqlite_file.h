#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"

// Reads an SQLite database. The library is loaded at run time, so no build
// needs it, and stratautl runs without it.
namespace strata::utl {

// Valid during the call that gets it. NULL reads as 0, or as no bytes.
class SqliteRow {
 public:
  virtual ~SqliteRow() = default;
  virtual int64_t Integer(int column) const = 0;
  virtual std::string_view Bytes(int column) const = 0;
};

// Opens the file read-only, runs one statement, and closes the file. Includes
// the commits in its write-ahead log.
Status QuerySqlite(const std::string& path, const std::string& sql,
                   const std::function<Status(const SqliteRow&)>& visit);

// Whether a write-ahead log or a journal is next to the file.
bool HasSqliteLog(const std::string& path);

// Whether another process has the file open in WAL mode, or has a transaction
// in it. REQUIRES: no QuerySqlite is in progress, whose locks this would end
StatusOr<bool> IsSqliteInUse(const std::string& path);

}  // namespace strata::utl
