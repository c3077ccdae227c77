#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <variant>

#include "base/format.h"
#include "base/status.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/store.h"

namespace strata::bench {

inline uint64_t SqlitePageBytes(const PeerOptions& peer) {
  return peer.page_bytes != 0 ? peer.page_bytes : 4096;
}

// A connection and its prepared statements. Used by one thread at a time.
class SqliteConnection {
 public:
  SqliteConnection() = default;
  SqliteConnection(const SqliteConnection&) = delete;
  SqliteConnection& operator=(const SqliteConnection&) = delete;
  ~SqliteConnection() {
    for (const auto& prepared : statements_) sqlite3_finalize(prepared.second);
    sqlite3_close(db_);
  }

  Status Open(const StoreOptions& options) {
    const std::string path = options.directory + "/kv.sqlite";
    constexpr int kBusyTimeoutMs = 10'000;
    const int flags =
        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    if (sqlite3_open_v2(path.c_str(), &db_, flags, nullptr) != SQLITE_OK) {
      return Error();
    }
    sqlite3_busy_timeout(db_, kBusyTimeoutMs);
    const PeerOptions peer = PeerOptionsOf("sqlite", options);
    std::string pragmas;
    const auto set = [&pragmas](const char* assignment, uint64_t value) {
      if (value == 0) return;
      pragmas.append("PRAGMA ")
          .append(assignment)
          .append(std::to_string(value))
          .append(";");
    };
    set("page_size = ", peer.page_bytes);
    set("wal_autocheckpoint = ", peer.checkpoint_bytes / SqlitePageBytes(peer));
    set("mmap_size = ", peer.mmap_bytes);
    set("cache_size = -", peer.cache_bytes >> 10);  // a negative size is in KiB
    const int result =
        sqlite3_exec(db_, pragmas.c_str(), nullptr, nullptr, nullptr);
    return result == SQLITE_OK ? Status::Ok() : Error();
  }

  using Arguments =
      std::initializer_list<std::variant<std::string_view, int64_t>>;

  // Runs a statement, and calls `visit` with it at each row, until that returns
  // false. REQUIRES: `sql` is a literal, or another static constant
  Status Query(const char* sql, Arguments arguments, const auto& visit) {
    sqlite3_stmt*& statement = statements_[sql];
    if (statement == nullptr &&
        sqlite3_prepare_v2(db_, sql, -1, &statement, nullptr) != SQLITE_OK) {
      return Error();
    }
    int index = 0;
    for (const auto& argument : arguments) {
      if (const auto* number = std::get_if<int64_t>(&argument)) {
        sqlite3_bind_int64(statement, ++index, *number);
        continue;
      }
      const auto blob = std::get<std::string_view>(argument);
      // A null pointer would bind NULL.
      sqlite3_bind_blob64(statement, ++index, blob.empty() ? "" : blob.data(),
                          blob.size(), SQLITE_STATIC);
    }
    int result = sqlite3_step(statement);
    while (result == SQLITE_ROW && visit(statement))
      result = sqlite3_step(statement);
    Status status =
        result == SQLITE_ROW || result == SQLITE_DONE ? Status::Ok() : Error();
    sqlite3_reset(statement);
    return status;
  }
  // Visits the first two columns of up to `limit` rows.
  Status Run(const char* sql, Arguments arguments, uint64_t limit,
             const auto& visit) {
    if (limit == 0) return Status::Ok();
    return Query(sql, arguments, [&](sqlite3_stmt* row) {
      visit(Column(row, 0), Column(row, 1));
      return --limit > 0;
    });
  }
  Status Run(const char* sql, Arguments arguments = {}) {
    return Query(sql, arguments, [](sqlite3_stmt*) { return true; });
  }

  static std::string_view Column(sqlite3_stmt* statement, int index) {
    const void* const bytes = sqlite3_column_blob(statement, index);
    return {static_cast<const char*>(bytes),
            static_cast<size_t>(sqlite3_column_bytes(statement, index))};
  }

 private:
  Status Error() const {
    return InternalError(Format("SQLite: {}", sqlite3_errmsg(db_)));
  }

  sqlite3* db_ = nullptr;
  std::map<const char*, sqlite3_stmt*> statements_;
};

}  // namespace strata::bench
