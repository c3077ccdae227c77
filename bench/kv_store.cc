#include "bench/kv_store.h"

#include <leveldb/db.h>
#include <leveldb/write_batch.h>
#include <lmdb.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <optional>

#include "base/check.h"
#include "strata/db.h"
#include "strata/iterator.h"

namespace strata::bench {
namespace {

class StrataStore : public KvStore {
 public:
  StrataStore(const std::string& directory, bool sync) {
    DbOptions options;
    if (!sync) options.durability.mode = DurabilityMode::kNone;
    db_ = Db::Open(directory, options).value();
  }
  ~StrataStore() override { CHECK_OK(db_->Close()); }

  void Put(std::span<const Pair> pairs) override {
    if (pairs.size() == 1) {
      CHECK_OK(db_->Put(pairs[0].key, pairs[0].value));
      return;
    }
    TxnRequest txn;
    for (const Pair& pair : pairs) {
      txn.success.emplace_back(
          PutRequest{.key = pair.key, .value = pair.value});
    }
    CHECK_OK(db_->Txn(txn));
  }

  std::string_view Get(std::string_view key) override {
    record_ = db_->Get(key).value();
    CHECK(record_.has_value()) << "no key " << key;
    return (*record_)->value;
  }

  void Scan(const Visit& visit) override {
    Iterator at = db_->NewIterator();
    for (const KeyValue& kv : at) visit(kv.key, kv.value);
    CHECK_OK(at.status());
  }

 private:
  std::unique_ptr<Db> db_;
  std::optional<Record> record_;
};

// LevelDB and RocksDB have the same API in different namespaces.
template <typename Database, typename Options, typename WriteOptions,
          typename Batch, typename Cursor>
class LsmStore : public KvStore {
 public:
  LsmStore(const std::string& directory, bool sync) {
    Options options;
    options.create_if_missing = true;
    write_.sync = sync;
    Database* db = nullptr;
    Expect(Database::Open(options, directory, &db));
    db_.reset(db);
  }

  void Put(std::span<const Pair> pairs) override {
    Batch batch;
    for (const Pair& pair : pairs) batch.Put(pair.key, pair.value);
    Expect(db_->Write(write_, &batch));
  }

  std::string_view Get(std::string_view key) override {
    Expect(db_->Get({}, {key.data(), key.size()}, &value_));
    return value_;
  }

  void Scan(const Visit& visit) override {
    const std::unique_ptr<Cursor> at(db_->NewIterator({}));
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      const auto key = at->key();
      const auto value = at->value();
      visit({key.data(), key.size()}, {value.data(), value.size()});
    }
    Expect(at->status());
  }

 private:
  static void Expect(const auto& status) {
    CHECK(status.ok()) << status.ToString();
  }

  std::unique_ptr<Database> db_;
  WriteOptions write_;
  std::string value_;
};

using LevelDbStore =
    LsmStore<leveldb::DB, leveldb::Options, leveldb::WriteOptions,
             leveldb::WriteBatch, leveldb::Iterator>;
using RocksDbStore =
    LsmStore<rocksdb::DB, rocksdb::Options, rocksdb::WriteOptions,
             rocksdb::WriteBatch, rocksdb::Iterator>;

class LmdbStore : public KvStore {
 public:
  LmdbStore(const std::string& directory, bool sync) {
    constexpr size_t kMapBytes = size_t{64} << 30;
    std::filesystem::create_directories(directory);
    Expect(mdb_env_create(&env_));
    Expect(mdb_env_set_mapsize(env_, kMapBytes));
    Expect(mdb_env_open(env_, directory.c_str(), sync ? 0 : MDB_NOSYNC, 0600));
    MDB_txn* const txn = Begin(0);
    Expect(mdb_dbi_open(txn, nullptr, 0, &table_));
    Expect(mdb_txn_commit(txn));
  }
  ~LmdbStore() override { mdb_env_close(env_); }

  void Put(std::span<const Pair> pairs) override {
    MDB_txn* const txn = Begin(0);
    for (const Pair& pair : pairs) {
      MDB_val key = ValOf(pair.key);
      MDB_val value = ValOf(pair.value);
      Expect(mdb_put(txn, table_, &key, &value, 0));
    }
    Expect(mdb_txn_commit(txn));
  }

  std::string_view Get(std::string_view key) override {
    MDB_txn* const txn = Begin(MDB_RDONLY);
    MDB_val name = ValOf(key);
    MDB_val value;
    Expect(mdb_get(txn, table_, &name, &value));
    value_ = ViewOf(value);
    mdb_txn_abort(txn);
    return value_;
  }

  void Scan(const Visit& visit) override {
    MDB_txn* const txn = Begin(MDB_RDONLY);
    MDB_cursor* cursor = nullptr;
    Expect(mdb_cursor_open(txn, table_, &cursor));
    MDB_val key;
    MDB_val value;
    int result = 0;
    while ((result = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
      visit(ViewOf(key), ViewOf(value));
    }
    if (result != MDB_NOTFOUND) Expect(result);
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
  }

 private:
  static void Expect(int result) {
    CHECK_EQ(result, 0) << mdb_strerror(result);
  }
  static MDB_val ValOf(std::string_view bytes) {
    return {bytes.size(), const_cast<char*>(bytes.data())};
  }
  static std::string_view ViewOf(const MDB_val& value) {
    return {static_cast<const char*>(value.mv_data), value.mv_size};
  }
  MDB_txn* Begin(unsigned flags) {
    MDB_txn* txn = nullptr;
    Expect(mdb_txn_begin(env_, nullptr, flags, &txn));
    return txn;
  }

  MDB_env* env_ = nullptr;
  MDB_dbi table_ = 0;
  std::string value_;
};

}  // namespace

std::vector<std::string> KvStoreNames() {
  return {kStrataDb, "leveldb", "rocksdb", "lmdb"};
}

std::unique_ptr<KvStore> OpenKvStore(const std::string& name,
                                     const std::string& directory, bool sync) {
  if (name == kStrataDb) return std::make_unique<StrataStore>(directory, sync);
  if (name == "leveldb") return std::make_unique<LevelDbStore>(directory, sync);
  if (name == "rocksdb") return std::make_unique<RocksDbStore>(directory, sync);
  CHECK_EQ(name, "lmdb");
  return std::make_unique<LmdbStore>(directory, sync);
}

}  // namespace strata::bench
