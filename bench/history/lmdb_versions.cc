#include "base/bytes.h"
#include "bench/engines/lmdb_env.h"
#include "bench/history/peer_versions.h"

namespace strata::bench {
namespace {

// A cursor with its own read transaction. After an error, every move fails.
class LmdbCursor {
 public:
  LmdbCursor(MDB_env* env, MDB_dbi table) {
    error_ = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn_);
    if (error_ == 0) error_ = mdb_cursor_open(txn_, table, &cursor_);
  }
  LmdbCursor(const LmdbCursor&) = delete;
  LmdbCursor& operator=(const LmdbCursor&) = delete;
  ~LmdbCursor() {
    mdb_cursor_close(cursor_);
    mdb_txn_abort(txn_);
  }

  // These return whether the cursor is at a row.
  bool Seek(std::string_view row) {
    row_ = ToVal(row);
    return Move(MDB_SET_RANGE);
  }
  bool SeekBefore(std::string_view row) {
    return Move(Seek(row) ? MDB_PREV : MDB_LAST);
  }
  bool Next() { return Move(MDB_NEXT); }

  // The bytes stay valid until the next write to the store.
  std::string_view row() const { return FromVal(row_); }
  std::string_view value() const { return FromVal(value_); }
  Status status() const { return FromLmdb(error_); }

 private:
  bool Move(MDB_cursor_op how) {
    if (error_ != 0) return false;
    const int result = mdb_cursor_get(cursor_, &row_, &value_, how);
    if (result != MDB_NOTFOUND) error_ = result;
    return result == 0;
  }

  MDB_txn* txn_ = nullptr;
  MDB_cursor* cursor_ = nullptr;
  MDB_val row_ = {}, value_ = {};
  int error_ = 0;
};

// The row of a version is its key, a zero byte, and its inverted revision.
class LmdbVersions final : public IndexedVersions {
 public:
  ~LmdbVersions() override { mdb_env_close(env_); }

  Status Open(const StoreOptions& options) {
    RETURN_IF_ERROR(OpenLmdbEnv(options, /*named_tables=*/2, &env_));
    return Update([this](MDB_txn* txn) {
      RETURN_IF_ERROR(
          FromLmdb(mdb_dbi_open(txn, "versions", MDB_CREATE, &versions_)));
      return FromLmdb(mdb_dbi_open(txn, "index", MDB_CREATE, &index_));
    });
  }

  Status Checkpoint(const HistoryCheckpoint& /*checkpoint*/) override {
    return FromLmdb(mdb_env_sync(env_, 1));
  }

  Status Scan(const ScanQuery& query, const RowSink& sink) override {
    LmdbCursor at(env_, versions_);
    int64_t left = query.limit;
    bool valid =
        query.reverse ? at.SeekBefore(query.End()) : at.Seek(query.prefix);
    while (valid && at.row().starts_with(query.prefix)) {
      const std::string_view key = KeyAt(at);
      if (at.Seek(RowOf(key, query.at)) && KeyAt(at) == key &&
          !ValueIn(at.value()).empty()) {
        sink(key, ValueIn(at.value()), {});
        if (--left == 0) break;
      }
      valid = query.reverse ? at.SeekBefore(key) : at.Seek(RowOf(key, 0));
    }
    return at.status();
  }

 private:
  // Valid until the next call.
  std::string_view RowOf(std::string_view key, int64_t revision) {
    row_.assign(key).push_back('\0');
    AppendBig64(&row_, ~static_cast<uint64_t>(revision));
    return row_;
  }
  static std::string_view KeyAt(const LmdbCursor& at) {
    return at.row().substr(0, at.row().size() - 1 - kNumberBytes);
  }
  static Status Put(MDB_txn* txn, MDB_dbi table, MDB_val row, MDB_val value) {
    return FromLmdb(mdb_put(txn, table, &row, &value, 0));
  }

  Status Update(const std::function<Status(MDB_txn*)>& body) {
    MDB_txn* txn = nullptr;
    RETURN_IF_ERROR(FromLmdb(mdb_txn_begin(env_, nullptr, 0, &txn)));
    Status status = body(txn);
    if (status.ok()) return FromLmdb(mdb_txn_commit(txn));
    mdb_txn_abort(txn);
    return status;
  }

  Status Write(std::span<const KeyVersion> changes) override {
    return Update([&](MDB_txn* txn) {
      for (const KeyVersion& one : changes) {
        RETURN_IF_ERROR(Put(txn, versions_, ToVal(RowOf(one.key, one.revision)),
                            ToVal(Encode(one))));
        for (const auto& [row, value] : IndexRowsOf(one))
          RETURN_IF_ERROR(Put(txn, index_, ToVal(row), ToVal(value)));
      }
      return Status::Ok();
    });
  }

  StatusOr<std::string_view> Find(std::string_view key,
                                  int64_t revision) override {
    LmdbCursor at(env_, versions_);
    if (at.Seek(RowOf(key, revision)) && KeyAt(at) == key) return at.value();
    RETURN_IF_ERROR(at.status());
    return std::string_view();
  }

  Status ChangesOfKey(const ChangeQuery& query, const RowSink& sink) override {
    LmdbCursor at(env_, versions_);
    int64_t left = query.limit;
    bool valid = at.Seek(RowOf(query.name, query.until));
    for (; valid && KeyAt(at) == query.name; valid = --left > 0 && at.Next())
      sink(query.name, ValueIn(at.value()), AuthorIn(at.value()));
    return at.status();
  }

  Status WalkIndex(std::string_view from, const IndexVisit& visit) override {
    LmdbCursor at(env_, index_);
    bool valid = at.Seek(from);
    while (valid && visit(at.row(), at.value())) valid = at.Next();
    return at.status();
  }

  MDB_env* env_ = nullptr;
  MDB_dbi versions_ = 0, index_ = 0;
  std::string row_;
};

}  // namespace

OpenedVersions OpenLmdbVersions(const StoreOptions& options) {
  auto store = std::make_unique<LmdbVersions>();
  RETURN_IF_ERROR(store->Open(options));
  return store;
}

}  // namespace strata::bench
