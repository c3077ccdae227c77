#include <dlfcn.h>
#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/filter_policy.h>
#include <leveldb/write_batch.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <utility>

#include "bench/engines/store.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

constexpr int kBloomBitsPerKey = 10;
constexpr size_t kLsmWriteBufferBytes = 64 << 20;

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

  void TuneAsBackend(uint64_t cache_bytes, Options* options) {
    cache.reset(leveldb::NewLRUCache(cache_bytes));
    options->block_cache = cache.get();
    options->write_buffer_size = 16 << 20;
  }
  void Tune(uint64_t cache_bytes, Options* options) {
    cache.reset(leveldb::NewLRUCache(cache_bytes));
    filter.reset(leveldb::NewBloomFilterPolicy(kBloomBitsPerKey));
    options->block_cache = cache.get();
    options->filter_policy = filter.get();
  }
  static void Flush(Db* /*db*/) {
  }  // it has no such call; its next Open does it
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
  std::unique_ptr<const leveldb::FilterPolicy> filter;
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

  static void TuneAsBackend(uint64_t cache_bytes, Options* options) {
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = rocksdb::NewLRUCache(cache_bytes);
    options->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  }
  static void Tune(uint64_t cache_bytes, Options* options) {
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = rocksdb::NewLRUCache(cache_bytes);
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kBloomBitsPerKey));
    options->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    options->compression = rocksdb::kLZ4Compression;
  }
  // After a failure the writes are still in the log.
  static void Flush(Db* db) { db->Flush({}).PermitUncheckedError(); }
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

// Newer versions of RocksDB take only a unique_ptr.
template <typename Db, typename Options>
Status OpenLsm(const Options& options, const std::string& directory,
               std::unique_ptr<Db>* db) {
  constexpr bool kTakesOwner = requires { Db::Open(options, directory, db); };
  if constexpr (kTakesOwner) {
    return FromLsm(Db::Open(options, directory, db));
  } else {
    Db* opened = nullptr;
    Status status = FromLsm(Db::Open(options, directory, &opened));
    db->reset(opened);
    return status;
  }
}

std::string_view ViewOfSlice(const auto& slice) {
  return {slice.data(), slice.size()};
}

template <typename Api>
class LsmReader : public WalkingReader<LsmReader<Api>> {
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

  Status Walk(std::string_view from, bool reverse, uint64_t limit,
              const auto& visit) {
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
      store->api_.TuneAsBackend(*given.backend_cache_bytes, &options);
    }
    if (given.tuned_cache_bytes.has_value()) {
      store->api_.Tune(*given.tuned_cache_bytes, &options);
      options.write_buffer_size = kLsmWriteBufferBytes;
    }
    RETURN_IF_ERROR(OpenLsm(options, given.directory, &store->db_));
    store->write_.sync = given.sync;
    store->flush_at_close_ = given.tuned_cache_bytes.has_value();
    return store;
  }
  ~LsmStore() override {
    if (flush_at_close_) Api::Flush(db_.get());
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
  bool flush_at_close_ = false;
};

std::string DescribeLsm(const std::string& name, int major, int minor,
                        const std::string& compression,
                        const StoreOptions& options) {
  std::string text = name + " " + std::to_string(major) + "." +
                     std::to_string(minor) + ", " + compression +
                     " compression, sync=" + (options.sync ? "true" : "false");
  if (!options.tuned_cache_bytes.has_value()) return text;
  return text + ", Bloom filters, a cache of " +
         FormatBytes(*options.tuned_cache_bytes) + ", a write buffer of " +
         FormatBytes(kLsmWriteBufferBytes);
}

// rocksdb::SyncPoint::GetInstance is compiled only without NDEBUG.
bool RocksDbHasAssertions() {
  return dlsym(RTLD_DEFAULT, "_ZN7rocksdb9SyncPoint11GetInstanceEv") != nullptr;
}

}  // namespace

StatusOr<std::unique_ptr<PeerStore>> OpenLevelDb(const StoreOptions& options) {
  return LsmStore<LevelDbApi>::Open(options);
}

StatusOr<std::unique_ptr<PeerStore>> OpenRocksDb(const StoreOptions& options) {
  return LsmStore<RocksDbApi>::Open(options);
}

std::string DescribeLevelDb(const StoreOptions& options) {
  return DescribeLsm("LevelDB", leveldb::kMajorVersion, leveldb::kMinorVersion,
                     "Snappy", options);
}

std::string DescribeRocksDb(const StoreOptions& options) {
  return DescribeLsm("RocksDB", ROCKSDB_MAJOR, ROCKSDB_MINOR,
                     options.tuned_cache_bytes ? "LZ4" : "Snappy", options) +
         (RocksDbHasAssertions() ? ", built with assertions, which slow it down"
                                 : ", built without assertions");
}

}  // namespace strata::bench
