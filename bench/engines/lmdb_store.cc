#include <lmdb.h>

#include <utility>

#include "base/format.h"
#include "bench/engines/lmdb_env.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/store.h"

namespace strata::bench {
namespace {

// It holds its transaction only during a call, so that it keeps no pages from
// being reused.
class LmdbReader : public WalkingReader<LmdbReader> {
 public:
  LmdbReader(MDB_txn* txn, MDB_dbi table) : txn_(txn), table_(table) {
    Release();
  }
  ~LmdbReader() override { mdb_txn_abort(txn_); }

  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    RETURN_IF_ERROR(Acquire());
    MDB_val name = ToVal(key);
    MDB_val value = {};
    const int result = mdb_get(txn_, table_, &name, &value);
    std::optional<std::string_view> found;
    if (result == 0) found = copy_.assign(FromVal(value));
    Release();
    if (result != MDB_NOTFOUND) RETURN_IF_ERROR(FromLmdb(result));
    return found;
  }
  bool GetCopies() const override { return true; }

  Status GetMany(std::span<const std::string_view> keys,
                 const Visit& visit) override {
    RETURN_IF_ERROR(Acquire());
    int failure = 0;
    for (const std::string_view key : keys) {
      MDB_val name = ToVal(key);
      MDB_val value = {};
      const int result = mdb_get(txn_, table_, &name, &value);
      if (result == 0) visit(key, FromVal(value));
      if (result != 0 && result != MDB_NOTFOUND) failure = result;
    }
    Release();
    return FromLmdb(failure);
  }

  Status Walk(std::string_view from, bool reverse, uint64_t limit,
              const auto& visit) {
    RETURN_IF_ERROR(Acquire());
    MDB_cursor* cursor = nullptr;
    MDB_val key = ToVal(from);
    MDB_val value = {};
    const auto move = [&](MDB_cursor_op how) {
      return mdb_cursor_get(cursor, &key, &value, how);
    };
    int result = mdb_cursor_open(txn_, table_, &cursor);
    if (result == 0) result = move(from.empty() ? MDB_FIRST : MDB_SET_RANGE);
    if (reverse && result == MDB_NOTFOUND) {
      result = move(MDB_LAST);
    } else if (reverse && result == 0 && FromVal(key) != from) {
      result = move(MDB_PREV);
    }
    for (; result == 0; result = move(reverse ? MDB_PREV : MDB_NEXT)) {
      visit(FromVal(key), FromVal(value));
      if (--limit == 0) break;
    }
    mdb_cursor_close(cursor);
    Release();
    return FromLmdb(result == MDB_NOTFOUND ? 0 : result);
  }

 private:
  Status Acquire() { return FromLmdb(mdb_txn_renew(txn_)); }
  void Release() { mdb_txn_reset(txn_); }

  MDB_txn* const txn_;
  const MDB_dbi table_;
  std::string copy_;
};

class LmdbStore : public Store {
 public:
  explicit LmdbStore(StoreOptions options)
      : options_(std::move(options)), peer_(PeerOptionsOf("lmdb", options_)) {}
  ~LmdbStore() override {
    if (written_ && peer_.write_map) mdb_env_sync(env_, 1);
    mdb_env_close(env_);
  }

  Status Open() {
    RETURN_IF_ERROR(OpenLmdbEnv(options_, /*named_tables=*/0, &env_));
    MDB_txn* txn = nullptr;
    RETURN_IF_ERROR(FromLmdb(mdb_txn_begin(env_, nullptr, MDB_RDONLY, &txn)));
    const int opened = mdb_dbi_open(txn, nullptr, 0, &table_);
    mdb_txn_abort(txn);
    return FromLmdb(opened);
  }

  Status Write(std::span<const Change> changes) override {
    return Commit([&](MDB_txn* txn) {
      for (const Change& change : changes) {
        const int result = Apply(txn, change);
        if (result != 0 && result != MDB_NOTFOUND) return result;
      }
      return 0;
    });
  }

  Status LoadSorted(uint64_t count, const SortedPuts& put_at) override {
    return Commit([&](MDB_txn* txn) {
      MDB_cursor* cursor = nullptr;  // the transaction's end closes it
      int result = mdb_cursor_open(txn, table_, &cursor);
      for (uint64_t i = 0; i < count && result == 0; ++i) {
        const Change put = put_at(i);
        MDB_val key = ToVal(put.key);
        MDB_val value = ToVal(put.value);
        result = mdb_cursor_put(cursor, &key, &value, MDB_APPEND);
      }
      return result;
    });
  }

  Status Add(std::span<const Addend> addends) override {
    return Commit([&](MDB_txn* txn) {
      for (const auto& [name, amount] : addends) {
        MDB_val key = ToVal(name);
        MDB_val old = {};
        int result = mdb_get(txn, table_, &key, &old);
        if (result != 0) return result;
        const std::string sum =
            std::to_string(std::stoll(std::string(FromVal(old))) + amount);
        result = Apply(txn, {.key = name, .value = sum});
        if (result != 0) return result;
      }
      return 0;
    });
  }

  StatusOr<std::unique_ptr<StoreReader>> NewReader() override {
    MDB_txn* txn = nullptr;
    RETURN_IF_ERROR(FromLmdb(mdb_txn_begin(env_, nullptr, MDB_RDONLY, &txn)));
    return std::make_unique<LmdbReader>(txn, table_);
  }

 private:
  // Runs `body` in a write transaction, and commits that if it returns 0.
  Status Commit(const auto& body) {
    MDB_txn* txn = nullptr;
    RETURN_IF_ERROR(FromLmdb(mdb_txn_begin(env_, nullptr, 0, &txn)));
    written_ = true;
    const int result = body(txn);
    if (result == 0) return FromLmdb(mdb_txn_commit(txn));
    mdb_txn_abort(txn);
    return FromLmdb(result);
  }

  int Apply(MDB_txn* txn, const Change& change) {
    MDB_val key = ToVal(change.key);
    MDB_val value = ToVal(change.value);
    if (change.erase) return mdb_del(txn, table_, &key, nullptr);
    return mdb_put(txn, table_, &key, &value, 0);
  }

  const StoreOptions options_;
  const PeerOptions peer_;
  MDB_env* env_ = nullptr;
  MDB_dbi table_ = 0;
  bool written_ = false;  // guarded by the write transaction
};

}  // namespace

StatusOr<std::unique_ptr<Store>> OpenLmdb(const StoreOptions& options) {
  auto store = std::make_unique<LmdbStore>(options);
  RETURN_IF_ERROR(store->Open());
  return store;
}

std::string DescribeLmdb(const StoreOptions& options) {
  const PeerOptions peer = PeerOptionsOf("lmdb", options);
  return Format("LMDB {}.{}.{}{}{}{}{}", MDB_VERSION_MAJOR, MDB_VERSION_MINOR,
                MDB_VERSION_PATCH,
                options.sync ? ", synced commits" : ", MDB_NOSYNC",
                peer.write_map ? ", MDB_WRITEMAP, a sync at close" : "",
                peer.read_ahead ? "" : ", MDB_NORDAHEAD",
                DescribeAssertions("liblmdb", ": Assertion '"));
}

}  // namespace strata::bench
