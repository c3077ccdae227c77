#include "bench/engines/sqlite_connection.h"
#include "bench/history/peer_versions.h"

namespace strata::bench {
namespace {

// Each index ends with the row ID, which is the revision.
constexpr const char* kHistorySchema[] = {
    "PRAGMA locking_mode = EXCLUSIVE",
    "PRAGMA synchronous = OFF",
    "PRAGMA journal_mode = WAL",
    "CREATE TABLE IF NOT EXISTS keys (key BLOB PRIMARY KEY) WITHOUT ROWID",
    ("CREATE TABLE IF NOT EXISTS history (rev INTEGER PRIMARY KEY, time "
     "INTEGER, author BLOB, folder BLOB, key BLOB, value BLOB)"),
    "CREATE INDEX IF NOT EXISTS by_key ON history (key)",
    "CREATE INDEX IF NOT EXISTS by_folder ON history (folder)",
    "CREATE INDEX IF NOT EXISTS by_author ON history (author)",
    "CREATE INDEX IF NOT EXISTS by_time ON history (time)",
};

class SqliteVersions final : public PeerVersions {
 public:
  Status Open(const StoreOptions& options) {
    RETURN_IF_ERROR(db_.Open(options));
    for (const char* sql : kHistorySchema) RETURN_IF_ERROR(db_.Run(sql));
    return Status::Ok();
  }

  Status Checkpoint(const HistoryCheckpoint& /*checkpoint*/) override {
    RETURN_IF_ERROR(db_.Run("PRAGMA synchronous = NORMAL"));
    RETURN_IF_ERROR(db_.Run("PRAGMA wal_checkpoint"));
    return db_.Run("PRAGMA synchronous = OFF");
  }

  Status Get(std::string_view key, int64_t at, const RowSink& sink) override {
    return LiveRows(
        "SELECT key, value FROM history WHERE key = ? AND rev <= ? ORDER BY "
        "rev DESC LIMIT 1",
        {key, at}, 1, sink);
  }

  Status Changes(const ChangeQuery& query, const RowSink& sink) override {
    // By ChangeQuery::Index.
    static constexpr const char* kSql[] = {
        "SELECT key, value, author FROM history WHERE key = ? AND rev <= ? "
        "ORDER BY rev DESC",
        "SELECT key, value, author FROM history WHERE folder = ? AND rev <= ? "
        "ORDER BY rev DESC",
        "SELECT key, value, author FROM history WHERE author = ? AND rev <= ? "
        "ORDER BY rev DESC"};
    static constexpr const char* kUnindexed =
        "SELECT key, value, author FROM history NOT INDEXED WHERE folder = ? "
        "AND rev <= ? ORDER BY rev DESC";
    int64_t left = query.limit;
    const auto visit = [&](sqlite3_stmt* row) {
      sink(Sql::Column(row, 0), Sql::Column(row, 1), Sql::Column(row, 2));
      return --left > 0;
    };
    return db_.Query(query.unindexed ? kUnindexed : kSql[query.index],
                     {query.name, query.until}, visit);
  }

  Status Scan(const ScanQuery& query, const RowSink& sink) override {
    static const std::string forward =
        "SELECT key, (SELECT value FROM history WHERE key = keys.key AND rev "
        "<= ? ORDER BY rev DESC LIMIT 1) FROM keys WHERE key >= ? AND key < ? "
        "ORDER BY key";
    static const std::string reverse = forward + " DESC";
    return LiveRows((query.reverse ? reverse : forward).c_str(),
                    {query.at, query.prefix, query.End()}, query.limit, sink);
  }

 private:
  using Sql = SqliteConnection;

  // Skips the rows without a value.
  Status LiveRows(const char* sql, Sql::Arguments arguments, int64_t limit,
                  const RowSink& sink) {
    return db_.Query(sql, arguments, [&](sqlite3_stmt* row) {
      const std::string_view value = Sql::Column(row, 1);
      if (value.empty()) return true;
      sink(Sql::Column(row, 0), value, {});
      return --limit > 0;
    });
  }

  Status Write(std::span<const KeyVersion> changes) override {
    RETURN_IF_ERROR(db_.Run("BEGIN"));
    for (const KeyVersion& one : changes) {
      RETURN_IF_ERROR(
          db_.Run("INSERT OR IGNORE INTO keys VALUES (?)", {one.key}));
      RETURN_IF_ERROR(
          db_.Run("INSERT INTO history VALUES (?, ?, ?, ?, ?, ?)",
                  {one.revision, one.micros, one.author,
                   one.key.substr(0, kFolderBytes), one.key, one.value}));
    }
    return db_.Run("COMMIT");
  }

  StatusOr<int64_t> RevisionAt(int64_t micros) override {
    int64_t revision = 0;
    const auto visit = [&](sqlite3_stmt* row) {
      revision = sqlite3_column_int64(row, 0);
      return false;
    };
    RETURN_IF_ERROR(db_.Query(
        "SELECT rev FROM history WHERE time <= ? ORDER BY time DESC LIMIT 1",
        {micros}, visit));
    return revision;
  }

  StatusOr<std::set<std::string>> ChangedKeys(int64_t from,
                                              int64_t to) override {
    std::set<std::string> keys;
    const auto visit = [&](sqlite3_stmt* row) {
      keys.emplace(Sql::Column(row, 0));
      return true;
    };
    RETURN_IF_ERROR(
        db_.Query("SELECT key FROM history WHERE rev > ? AND rev <= ?",
                  {from, to}, visit));
    return keys;
  }

  Sql db_;
};

}  // namespace

OpenedVersions OpenSqliteVersions(const StoreOptions& options) {
  auto store = std::make_unique<SqliteVersions>();
  RETURN_IF_ERROR(store->Open(options));
  return store;
}

}  // namespace strata::bench
