#include <sqlite3.h>

#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/sqlite_connection.h"
#include "bench/engines/store.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

class SqliteReader : public WalkingReader<SqliteReader> {
 public:
  Status Open(const StoreOptions& options) { return connection_.Open(options); }

  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    std::optional<std::string_view> found;
    RETURN_IF_ERROR(connection_.Run(
        "SELECT key, value FROM kv WHERE key = ?", {key}, 1,
        [&](auto, std::string_view value) { found = copy_.assign(value); }));
    return found;
  }
  bool GetCopies() const override { return true; }

  Status Walk(std::string_view from, bool reverse, uint64_t limit,
              const auto& visit) {
    return connection_.Run(
        reverse ? "SELECT key, value FROM kv WHERE key <= ? ORDER BY key DESC"
                : "SELECT key, value FROM kv WHERE key >= ? ORDER BY key",
        {from}, limit, visit);
  }

 private:
  SqliteConnection connection_;
  std::string copy_;
};

// SQLite has one writer at a time. A mutex queues writers more fairly than its
// busy handler, which sleeps.
class SqliteStore : public Store {
 public:
  explicit SqliteStore(StoreOptions options)
      : options_(std::move(options)),
        peer_(PeerOptionsOf("sqlite", options_)) {}
  ~SqliteStore() override {
    if (!peer_.tuned) return;
    // The checkpoint at close then syncs the file.
    const MutexLock lock(&mutex_);
    writer_.Run("PRAGMA synchronous = FULL").IgnoreError();
  }

  Status Open() {
    const MutexLock lock(&mutex_);
    RETURN_IF_ERROR(writer_.Open(options_));
    RETURN_IF_ERROR(writer_.Run(options_.sync ? "PRAGMA synchronous = FULL"
                                              : "PRAGMA synchronous = OFF"));
    RETURN_IF_ERROR(writer_.Run("PRAGMA journal_mode = WAL"));
    // SQLite advises WITHOUT ROWID for rows of up to a twentieth of a page.
    const bool small = options_.row_bytes <= SqlitePageBytes(peer_) / 20;
    if (peer_.without_rowid == "always" ||
        (peer_.without_rowid == "small" && small)) {
      return writer_.Run(
          "CREATE TABLE IF NOT EXISTS kv (key BLOB PRIMARY KEY, value BLOB) "
          "WITHOUT ROWID");
    }
    return writer_.Run(
        "CREATE TABLE IF NOT EXISTS kv (key BLOB PRIMARY KEY, value BLOB)");
  }

  Status Write(std::span<const Change> changes) override {
    return Commit(changes.size(), [&](SqliteConnection& writer, uint64_t i) {
      return Apply(writer, changes[i]);
    });
  }

  Status LoadSorted(uint64_t count, const SortedPuts& put_at) override {
    return Commit(count, [&](SqliteConnection& writer, uint64_t i) {
      const Change put = put_at(i);
      return writer.Run("INSERT INTO kv VALUES (?, ?)", {put.key, put.value});
    });
  }

  Status Add(std::span<const Addend> addends) override {
    return Commit(addends.size(), [&](SqliteConnection& writer, uint64_t i) {
      return writer.Run("UPDATE kv SET value = value + ? WHERE key = ?",
                        {addends[i].amount, addends[i].key});
    });
  }

  StatusOr<std::unique_ptr<StoreReader>> NewReader() override {
    auto reader = std::make_unique<SqliteReader>();
    RETURN_IF_ERROR(reader->Open(options_));
    return reader;
  }

 private:
  // Runs `count` statements in one transaction.
  Status Commit(uint64_t count, const auto& run) {
    const MutexLock lock(&mutex_);
    if (count == 1) return run(writer_, 0);
    RETURN_IF_ERROR(writer_.Run("BEGIN"));
    for (uint64_t i = 0; i < count; ++i) {
      Status applied = run(writer_, i);
      if (applied.ok()) continue;
      writer_.Run("ROLLBACK").IgnoreError();
      return applied;
    }
    return writer_.Run("COMMIT");
  }

  static Status Apply(SqliteConnection& writer, const Change& change) {
    if (change.erase) {
      return writer.Run("DELETE FROM kv WHERE key = ?", {change.key});
    }
    return writer.Run(
        "INSERT INTO kv VALUES (?, ?) "
        "ON CONFLICT (key) DO UPDATE SET value = excluded.value",
        {change.key, change.value});
  }

  const StoreOptions options_;
  const PeerOptions peer_;
  Mutex mutex_;
  SqliteConnection writer_ GUARDED_BY(mutex_);
};

}  // namespace

StatusOr<std::unique_ptr<Store>> OpenSqlite(const StoreOptions& options) {
  auto store = std::make_unique<SqliteStore>(options);
  RETURN_IF_ERROR(store->Open());
  return store;
}

std::string DescribeSqlite(const StoreOptions& options) {
  std::string text =
      Format("SQLite {}, journal_mode=WAL, synchronous={}",
             sqlite3_libversion(), options.sync ? "FULL" : "OFF");
  const PeerOptions peer = PeerOptionsOf("sqlite", options);
  const bool same = peer.cache_bytes == peer.mmap_bytes;
  for (const auto& [what, bytes] :
       {std::pair{same ? ", cache_size and mmap_size of " : ", cache_size of ",
                  peer.cache_bytes},
        {", mmap_size of ", same ? 0 : peer.mmap_bytes},
        {", pages of ", peer.page_bytes},
        {", checkpoints after ", peer.checkpoint_bytes}}) {
    if (bytes != 0) text += what + FormatBytes(bytes);
  }
  if (peer.without_rowid != "never") text += ", WITHOUT ROWID";
  if (peer.without_rowid == "small") text += " for small rows";
  if (peer.tuned) text += ", a sync at close";
  return text + DescribeAssertions(sqlite3_compileoption_used("DEBUG") != 0);
}

}  // namespace strata::bench
