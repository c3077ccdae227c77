#include "extras/imports/kine/sqlite_file.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <system_error>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::utl {
namespace {

// From sqlite3.h, whose interface is stable.
constexpr int kSqliteOk = 0;
constexpr int kSqliteRow = 100;
constexpr int kSqliteDone = 101;
constexpr int kSqliteReadOnlyUri = 0x01 | 0x40;

struct SqliteApi {
  int (*open)(const char* uri, void** db, int flags, const char* vfs);
  int (*close)(void* db);
  const char* (*errmsg)(void* db);
  int (*prepare)(void* db, const char* sql, int bytes, void** statement,
                 const char** rest);
  int (*step)(void* statement);
  int (*finalize)(void* statement);
  int64_t (*column_int64)(void* statement, int column);
  const void* (*column_blob)(void* statement, int column);
  int (*column_bytes)(void* statement, int column);
};

// The library is never unloaded.
StatusOr<SqliteApi> LoadSqlite() {
  void* const library = dlopen("libsqlite3.so.0", RTLD_NOW | RTLD_LOCAL);
  const auto find = [library]<typename Function>(const char* name,
                                                 Function* function) {
    *function = reinterpret_cast<Function>(dlsym(library, name));
    return *function != nullptr;
  };
  SqliteApi api = {};
  if (library != nullptr && find("sqlite3_open_v2", &api.open) &&
      find("sqlite3_close", &api.close) &&
      find("sqlite3_errmsg", &api.errmsg) &&
      find("sqlite3_prepare_v2", &api.prepare) &&
      find("sqlite3_step", &api.step) &&
      find("sqlite3_finalize", &api.finalize) &&
      find("sqlite3_column_int64", &api.column_int64) &&
      find("sqlite3_column_blob", &api.column_blob) &&
      find("sqlite3_column_bytes", &api.column_bytes)) {
    return api;
  }
  const char* const cause = dlerror();
  return FailedPreconditionError(Format(
      "cannot load SQLite's library ({}); install the package libsqlite3-0 on "
      "Debian and Ubuntu, or sqlite-libs on Fedora and RHEL",
      cause == nullptr ? "" : cause));
}

class StatementRow final : public SqliteRow {
 public:
  StatementRow(const SqliteApi& api, void* statement)
      : api_(api), statement_(statement) {}

  int64_t Integer(int column) const override {
    return api_.column_int64(statement_, column);
  }
  std::string_view Bytes(int column) const override {
    const void* const bytes = api_.column_blob(statement_, column);
    if (bytes == nullptr) return {};
    return {static_cast<const char*>(bytes),
            static_cast<size_t>(api_.column_bytes(statement_, column))};
  }

 private:
  const SqliteApi& api_;
  void* const statement_;
};

// Even a reader would create a write-ahead log and its index, unless it is told
// that the file is immutable. That is true only if there is no log or journal.
StatusOr<std::string> SqliteUriOf(const std::string& path) {
  std::error_code error;
  const std::string real = std::filesystem::canonical(path, error);
  if (error) return ErrnoError(Format("open {}", path), error.value());
  std::string uri = "file:";
  for (const char& c : real) uri += c == '/' ? "/" : "%" + ToHex({&c, 1});
  return HasSqliteLog(real) ? uri : uri + "?immutable=1";
}

bool LacksLogIndex(const std::string& path) {
  return access((path + "-wal").c_str(), F_OK) == 0 &&
         access((path + "-shm").c_str(), F_OK) != 0;
}

}  // namespace

Status QuerySqlite(const std::string& path, const std::string& sql,
                   const std::function<Status(const SqliteRow&)>& visit) {
  ASSIGN_OR_RETURN(const SqliteApi api, LoadSqlite());
  ASSIGN_OR_RETURN(const std::string uri, SqliteUriOf(path));
  using Owned = std::unique_ptr<void, int (*)(void*)>;
  void* db = nullptr;
  int result = api.open(uri.c_str(), &db, kSqliteReadOnlyUri, nullptr);
  const Owned owned_db(db, api.close);
  void* statement = nullptr;
  if (result == kSqliteOk)
    result = api.prepare(db, sql.c_str(), -1, &statement, nullptr);
  const Owned owned_statement(statement, api.finalize);
  if (result == kSqliteOk) result = api.step(statement);
  for (; result == kSqliteRow; result = api.step(statement)) {
    RETURN_IF_ERROR(visit(StatementRow(api, statement)));
  }
  if (result == kSqliteDone) return Status::Ok();
  return FailedPreconditionError(Format(
      "cannot read {} with SQLite: {}{}", path, api.errmsg(db),
      LacksLogIndex(path)
          ? ". It has a -wal file, for which SQLite must create a -shm file; "
            "copy the whole directory to a place where you can write"
          : ""));
}

bool HasSqliteLog(const std::string& path) {
  std::error_code error;  // SQLite follows a link to the file
  const std::string real = std::filesystem::canonical(path, error);
  return !error && (access((real + "-wal").c_str(), F_OK) == 0 ||
                    access((real + "-journal").c_str(), F_OK) == 0);
}

StatusOr<bool> IsSqliteInUse(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (file < 0) return ErrnoError(Format("open {}", path), errno);
  struct flock lock = {};  // the whole file
  lock.l_type = F_WRLCK;
  const int error = fcntl(file, F_GETLK, &lock) == 0 ? 0 : errno;
  close(file);
  if (error != 0)
    return ErrnoError(Format("check the locks of {}", path), error);
  return lock.l_type != F_UNLCK;
}

}  // namespace strata::utl
