#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/write_batch.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <utility>

#include "bench/engines/store.h"

namespace strata::bench {
namespace {

// LevelDB and RocksDB have nearly the same API. These hold the differences.
struct LevelDbApi {
  using Db = leveldb::DB;
  using Options = leveldb::Options;
  using ReadOptions = leveldb::ReadOptions;
  using WriteOptions = leveldb::WriteOptions;
  using Batch = leveldb::WriteBatch;
  using Cursor = leveldb::Iterator;
  using Slice = leveldb::Slice;
  using Value = std::string;

  void Tune(uint64_t cache_bytes, Options* options) {
    cache.reset(leveldb::NewLRUCache(cache_bytes));
    options->block_cache = cache.get();
    options->write_buffer_size = 16 << 20;
  }
  static auto Get(Db* db, const ReadOptions& options, Slice key, Value* value) {
    return db->Get(options, key, value);
  }
  static auto Sync(Db* db) {
    WriteOptions options;
    options.sync = true;
    Batch nothing;
    return db->Write(options, &nothing);
  }
  static auto Compact(Db* db) {
    db->CompactRange(nullptr, nullptr);
    return leveldb::Status::OK();
  }

  std::unique_ptr<leveldb::Cache> cache;
};

struct RocksDbApi {
  using Db = rocksdb::DB;
  using Options = rocksdb::Options;
  using ReadOptions = rocksdb::ReadOptions;
  using WriteOptions = rocksdb::WriteOptions;
  using Batch = rocksdb::WriteBatch;
  using Cursor = rocksdb::Iterator;
  using Slice = rocksdb::Slice;
  using Value = rocksdb::PinnableSlice;

  static void Tune(uint64_t cache_bytes, Options* options) {
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = rocksdb::NewLRUCache(cache_bytes);
    options->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  }
  static auto Get(Db* db, const ReadOptions& options, Slice key, Value* value) {
    value->Reset();
    return db->Get(options, db->DefaultColumnFamily(), key, value);
  }
  static auto Sync(Db* db) { return db->FlushWAL(/*sync=*/true); }
  static auto Compact(Db* db) { return db->CompactRange({}, nullptr, nullptr); }
};

Status FromLsm(const auto& status) {
  return status.ok() ? Status::Ok() : InternalError(status.ToString());
}

std::string_view ViewOfSlice(const auto& slice) {
  return {slice.data(), slice.size()};
}

template <typename Api>
class LsmReader : public StoreReader {
 public:
  LsmReader(typename Api::Db* db, bool snapshot) : db_(db) {
    if (snapshot) options_.snapshot = db->GetSnapshot();
  }
  ~LsmReader() override {
    if (options_.snapshot != nullptr) db_->ReleaseSnapshot(options_.snapshot);
  }

  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    const auto status =
        Api::Get(db_, options_, {key.data(), key.size()}, &value_);
    if (status.IsNotFound()) return std::optional<std::string_view>();
    RETURN_IF_ERROR(FromLsm(status));
    return std::optional(ViewOfSlice(value_));
  }

  Status Scan(std::string_view from, bool reverse, uint64_t limit,
              const Visit& visit) override {
    typename Api::ReadOptions options = options_;
    options.fill_cache = options.snapshot == nullptr;
    const std::unique_ptr<typename Api::Cursor> at(db_->NewIterator(options));
    at->Seek({from.data(), from.size()});
    if (reverse && !at->Valid()) {
      at->SeekToLast();
    } else if (reverse && ViewOfSlice(at->key()) != from) {
      at->Prev();
    }
    for (; at->Valid(); reverse ? at->Prev() : at->Next()) {
      visit(ViewOfSlice(at->key()), ViewOfSlice(at->value()));
      if (--limit == 0) break;
    }
    return FromLsm(at->status());
  }

 private:
  typename Api::Db* const db_;
  typename Api::ReadOptions options_;
  typename Api::Value value_;
};

template <typename Api>
class LsmStore : public PeerStore {
 public:
  static StatusOr<std::unique_ptr<PeerStore>> Open(const StoreOptions& given) {
    auto store = std::make_unique<LsmStore>();
    typename Api::Options options;
    options.create_if_missing = true;
    if (given.backend_cache_bytes.has_value()) {
      store->api_.Tune(*given.backend_cache_bytes, &options);
    }
    typename Api::Db* db = nullptr;
    RETURN_IF_ERROR(FromLsm(Api::Db::Open(options, given.directory, &db)));
    store->db_.reset(db);
    store->write_.sync = given.sync;
    return store;
  }

  Status Write(std::span<const Change> changes) override {
    typename Api::Batch batch;
    for (const Change& change : changes) {
      const typename Api::Slice key(change.key.data(), change.key.size());
      if (change.erase) {
        batch.Delete(key);
      } else {
        batch.Put(key, {change.value.data(), change.value.size()});
      }
    }
    return FromLsm(db_->Write(write_, &batch));
  }

  StatusOr<std::unique_ptr<StoreReader>> NewReader() override {
    return std::make_unique<LsmReader<Api>>(db_.get(), /*snapshot=*/false);
  }
  StatusOr<std::unique_ptr<StoreReader>> NewSnapshot() override {
    return std::make_unique<LsmReader<Api>>(db_.get(), /*snapshot=*/true);
  }
  Status Sync() override { return FromLsm(Api::Sync(db_.get())); }
  Status Shrink() override { return FromLsm(Api::Compact(db_.get())); }

 private:
  Api api_;
  std::unique_ptr<typename Api::Db> db_;
  typename Api::WriteOptions write_;
};

std::string DescribeLsm(const std::string& name, int major, int minor,
                        bool sync) {
  return name + " " + std::to_string(major) + "." + std::to_string(minor) +
         ", Snappy compression, sync=" + (sync ? "true" : "false");
}

}  // namespace

StatusOr<std::unique_ptr<PeerStore>> OpenLevelDb(const StoreOptions& options) {
  return LsmStore<LevelDbApi>::Open(options);
}

StatusOr<std::unique_ptr<PeerStore>> OpenRocksDb(const StoreOptions& options) {
  return LsmStore<RocksDbApi>::Open(options);
}

std::string DescribeLevelDb(bool sync) {
  return DescribeLsm("LevelDB", leveldb::kMajorVersion, leveldb::kMinorVersion,
                     sync);
}

std::string DescribeRocksDb(bool sync) {
  return DescribeLsm("RocksDB", ROCKSDB_MAJOR, ROCKSDB_MINOR, sync);
}

}  // namespace strata::bench
