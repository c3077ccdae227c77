#include "bench/engines/lsm_stores.h"

#include <dlfcn.h>
#include <leveldb/cache.h>
#include <leveldb/db.h>
#include <leveldb/filter_policy.h>
#include <leveldb/write_batch.h>
#include <rocksdb/cache.h>
#include <rocksdb/comparator.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <map>
#include <mutex>
#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/store.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

// Leaves the library's default if `value` is 0.
template <typename Number>
void SetIfGiven(uint64_t value, Number* option) {
  if (value != 0) *option = static_cast<Number>(value);
}

// LevelDB and RocksDB have nearly the same API. These hold the differences.
struct LevelDbApi {
  static constexpr char kName[] = "leveldb";
  using Db = leveldb::DB;
  using Options = leveldb::Options;
  using ReadOptions = leveldb::ReadOptions;
  using WriteOptions = leveldb::WriteOptions;
  using Batch = leveldb::WriteBatch;
  using Cursor = leveldb::Iterator;
  using Slice = leveldb::Slice;
  using Value = std::string;

  void Tune(const PeerOptions& peer, Options* options) {
    if (peer.cache_bytes != 0)
      cache.reset(leveldb::NewLRUCache(peer.cache_bytes));
    if (peer.bloom_bits != 0)
      filter.reset(
          leveldb::NewBloomFilterPolicy(static_cast<int>(peer.bloom_bits)));
    options->block_cache = cache.get();
    options->filter_policy = filter.get();
    SetIfGiven(peer.block_bytes, &options->block_size);
    SetIfGiven(peer.file_bytes, &options->max_file_size);
    if (peer.compression == "none")
      options->compression = leveldb::kNoCompression;
  }
  static void Flush(Db* /*db*/) {
  }  // it has no such call; its next Open does it
  static auto Get(Db* db, const ReadOptions& options, Slice key, Value* value) {
    return db->Get(options, key, value);
  }

  std::unique_ptr<leveldb::Cache> cache;
  std::unique_ptr<const leveldb::FilterPolicy> filter;
};

struct RocksDbApi {
  static constexpr char kName[] = "rocksdb";
  using Db = rocksdb::DB;
  using Options = rocksdb::Options;
  using ReadOptions = rocksdb::ReadOptions;
  using WriteOptions = rocksdb::WriteOptions;
  using Batch = rocksdb::WriteBatch;
  using Cursor = rocksdb::Iterator;
  using Slice = rocksdb::Slice;
  using Value = rocksdb::PinnableSlice;

  static void Tune(const PeerOptions& peer, Options* options) {
    rocksdb::BlockBasedTableOptions table;
    if (peer.cache_bytes != 0)
      table.block_cache = rocksdb::NewLRUCache(peer.cache_bytes);
    if (peer.bloom_bits != 0)
      table.filter_policy.reset(
          rocksdb::NewBloomFilterPolicy(static_cast<double>(peer.bloom_bits)));
    SetIfGiven(peer.block_bytes, &table.block_size);
    options->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    SetIfGiven(peer.file_bytes, &options->target_file_size_base);
    SetIfGiven(peer.background_jobs, &options->max_background_jobs);
    if (peer.compaction == "universal")
      options->compaction_style = rocksdb::kCompactionStyleUniversal;
    options->compression =
        peer.compression == "none"   ? rocksdb::kNoCompression
        : peer.compression == "lz4"  ? rocksdb::kLZ4Compression
        : peer.compression == "zstd" ? rocksdb::kZSTD
                                     : rocksdb::kSnappyCompression;
  }
  // After a failure the writes are still in the log.
  static void Flush(Db* db) { db->Flush({}).PermitUncheckedError(); }
  static auto Get(Db* db, const ReadOptions& options, Slice key, Value* value) {
    value->Reset();
    return db->Get(options, db->DefaultColumnFamily(), key, value);
  }
};

template <typename Api>
class LsmReader : public WalkingReader<LsmReader<Api>> {
 public:
  explicit LsmReader(typename Api::Db* db) : db_(db) {}
  // Reads the versions up to a user-defined timestamp.
  LsmReader(typename Api::Db* db, std::string timestamp)
      : db_(db), timestamp_(std::move(timestamp)), at_(timestamp_) {
    options_.timestamp = &at_;
  }

  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    const auto status =
        Api::Get(db_, options_, {key.data(), key.size()}, &value_);
    if (status.IsNotFound()) return std::optional<std::string_view>();
    RETURN_IF_ERROR(FromLsm(status));
    return std::optional(ViewOfSlice(value_));
  }
  bool GetCopies() const override {
    return std::is_same_v<typename Api::Value, std::string>;
  }

  Status GetMany(std::span<const std::string_view> keys,
                 const StoreReader::Visit& visit) override {
    if constexpr (std::is_same_v<Api, RocksDbApi>) {
      const std::vector<rocksdb::Slice> names(keys.begin(), keys.end());
      std::vector<rocksdb::PinnableSlice> values(keys.size());
      std::vector<rocksdb::Status> results(keys.size());
      db_->MultiGet(options_, db_->DefaultColumnFamily(), keys.size(),
                    names.data(), values.data(), results.data());
      for (size_t i = 0; i < keys.size(); ++i) {
        if (results[i].IsNotFound()) continue;
        RETURN_IF_ERROR(FromLsm(results[i]));
        visit(keys[i], ViewOfSlice(values[i]));
      }
      return Status::Ok();
    } else {
      return StoreReader::GetMany(keys, visit);
    }
  }

  Status Walk(std::string_view from, bool reverse, uint64_t limit,
              const auto& visit) {
    const std::unique_ptr<typename Api::Cursor> at(db_->NewIterator(options_));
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
  const std::string timestamp_;
  const typename Api::Slice at_;
  typename Api::ReadOptions options_ = {};
  typename Api::Value value_;
};

template <typename Api>
class LsmStore : public Store {
 public:
  template <typename Opened = LsmStore>
  static StatusOr<std::unique_ptr<Store>> Open(
      const StoreOptions& given, typename Api::Options options = {}) {
    auto store = std::make_unique<Opened>();
    options.create_if_missing = true;
    const PeerOptions peer = PeerOptionsOf(Api::kName, given);
    store->api_.Tune(peer, &options);
    SetIfGiven(peer.write_buffer_bytes, &options.write_buffer_size);
    RETURN_IF_ERROR(OpenLsm(&store->db_, options, given.directory));
    store->write_.sync = given.sync;
    store->flush_at_close_ = peer.tuned;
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
    return std::make_unique<LsmReader<Api>>(db_.get());
  }

 protected:
  Api api_;
  std::unique_ptr<typename Api::Db> db_;
  typename Api::WriteOptions write_;
  bool flush_at_close_ = false;
};

class RocksDbStore final : public LsmStore<RocksDbApi> {
 public:
  // Writes one table, and moves it into the store.
  Status LoadSorted(uint64_t count, const SortedPuts& put_at) override {
    const std::string path = db_->GetName() + "/sorted-load";
    rocksdb::SstFileWriter table(rocksdb::EnvOptions(), db_->GetOptions());
    RETURN_IF_ERROR(FromLsm(table.Open(path)));
    for (uint64_t i = 0; i < count; ++i) {
      const Change put = put_at(i);
      RETURN_IF_ERROR(FromLsm(table.Put(put.key, put.value)));
    }
    RETURN_IF_ERROR(FromLsm(table.Finish()));
    rocksdb::IngestExternalFileOptions ingestion;
    ingestion.move_files = true;
    return FromLsm(db_->IngestExternalFile({path}, ingestion));
  }
};

// Orders by key, and then by a timestamp of 8 bytes, the newest first. RocksDB
// 7 does not export its own.
class TimestampOrder final : public rocksdb::Comparator {
 public:
  using Slice = rocksdb::Slice;
  static constexpr size_t kBytes = sizeof(uint64_t);

  TimestampOrder() : rocksdb::Comparator(kBytes) {}

  const char* Name() const override { return "stratabench.TimestampOrder"; }
  int Compare(const Slice& a, const Slice& b) const override {
    const int order = CompareWithoutTimestamp(a, true, b, true);
    return order != 0 ? order : CompareTimestamp(b, a);
  }
  using Comparator::CompareWithoutTimestamp;
  int CompareWithoutTimestamp(const Slice& a, bool a_has_one, const Slice& b,
                              bool b_has_one) const override {
    return Slice(a.data(), a.size() - (a_has_one ? kBytes : 0))
        .compare({b.data(), b.size() - (b_has_one ? kBytes : 0)});
  }
  int CompareTimestamp(const Slice& a, const Slice& b) const override {
    const uint64_t first = LoadLittle64(a.data() + a.size() - kBytes);
    const uint64_t second = LoadLittle64(b.data() + b.size() - kBytes);
    return first < second ? -1 : first > second ? 1 : 0;
  }
  void FindShortestSeparator(std::string*, const Slice&) const override {}
  void FindShortSuccessor(std::string*) const override {}
};

// A write's timestamp is its first sequence number, which rises across restarts
// as a revision does.
class RocksDbWithHistory final : public LsmStore<RocksDbApi> {
 public:
  Status Write(std::span<const Change> changes) override {
    rocksdb::ColumnFamilyHandle* const family = db_->DefaultColumnFamily();
    rocksdb::WriteBatch batch;
    const std::lock_guard in_order(mutex_);
    const std::string now = Timestamp(db_->GetLatestSequenceNumber() + 1);
    for (const Change& change : changes) {
      RETURN_IF_ERROR(FromLsm(
          change.erase ? batch.Delete(family, change.key, now)
                       : batch.Put(family, change.key, now, change.value)));
    }
    return FromLsm(db_->Write(write_, &batch));
  }

  StatusOr<std::unique_ptr<StoreReader>> NewReader() override {
    return ReaderAt(UINT64_MAX);
  }
  std::unique_ptr<StoreReader> NewHistoryReader() override {
    return ReaderAt(db_->GetLatestSequenceNumber());
  }
  // Its compactions free the space when they come.
  Status DiscardHistory(bool /*wait*/) override {
    return FromLsm(db_->IncreaseFullHistoryTsLow(
        db_->DefaultColumnFamily(), Timestamp(db_->GetLatestSequenceNumber())));
  }

 private:
  static std::string Timestamp(uint64_t number) {
    std::string bytes;
    AppendLittle64(&bytes, number);
    return bytes;
  }
  std::unique_ptr<StoreReader> ReaderAt(uint64_t number) const {
    return std::make_unique<LsmReader<RocksDbApi>>(db_.get(),
                                                   Timestamp(number));
  }

  std::mutex mutex_;  // a key's timestamps must not fall
};

std::string DescribeLsm(const std::string& name, int major, int minor,
                        const StoreOptions& options) {
  const std::map<std::string, std::string> compressions = {
      {"none", "no"}, {"snappy", "Snappy"}, {"lz4", "LZ4"}, {"zstd", "zstd"}};
  const PeerOptions peer = PeerOptionsOf(Lower(name), options);
  std::string text = Format("{} {}.{}, {} compression, sync={}", name, major,
                            minor, compressions.at(peer.compression),
                            options.sync ? "true" : "false");
  if (peer.bloom_bits != 0) text += ", Bloom filters";
  if (peer.bloom_bits != 0 && peer.bloom_bits != 10)
    text += Format(" of {} bits per key", peer.bloom_bits);
  for (const auto& [what, bytes] :
       {std::pair{", a cache of ", peer.cache_bytes},
        {", a write buffer of ", peer.write_buffer_bytes},
        {", blocks of ", peer.block_bytes},
        {", files of ", peer.file_bytes}}) {
    if (bytes != 0) text += what + FormatBytes(bytes);
  }
  if (peer.compaction == "universal") text += ", universal compaction";
  if (peer.background_jobs != 0)
    text += Format(", {} background jobs", peer.background_jobs);
  return text;
}

// rocksdb::SyncPoint::GetInstance is compiled only without NDEBUG.
bool RocksDbHasAssertions() {
  return dlsym(RTLD_DEFAULT, "_ZN7rocksdb9SyncPoint11GetInstanceEv") != nullptr;
}

}  // namespace

rocksdb::Options TunedRocksDbOptions(const StoreOptions& given) {
  const PeerOptions peer = PeerOptionsOf("rocksdb", given);
  rocksdb::Options options;
  RocksDbApi::Tune(peer, &options);
  SetIfGiven(peer.write_buffer_bytes, &options.write_buffer_size);
  return options;
}

const rocksdb::Comparator* RocksDbTimestampOrder() {
  static const TimestampOrder order;
  return &order;
}

StatusOr<std::unique_ptr<Store>> OpenLevelDb(const StoreOptions& options) {
  return LsmStore<LevelDbApi>::Open(options);
}

StatusOr<std::unique_ptr<Store>> OpenRocksDb(const StoreOptions& options) {
  return LsmStore<RocksDbApi>::Open<RocksDbStore>(options);
}

StatusOr<std::unique_ptr<Store>> OpenRocksDbWithHistory(
    const StoreOptions& options) {
  rocksdb::Options with_timestamps;
  with_timestamps.comparator = RocksDbTimestampOrder();
  return LsmStore<RocksDbApi>::Open<RocksDbWithHistory>(options,
                                                        with_timestamps);
}

std::string DescribeLevelDb(const StoreOptions& options) {
  return DescribeLsm("LevelDB", leveldb::kMajorVersion, leveldb::kMinorVersion,
                     options) +
         DescribeAssertions("libleveldb", "__assert_fail");
}

std::string DescribeRocksDb(const StoreOptions& options) {
  return DescribeLsm("RocksDB", ROCKSDB_MAJOR, ROCKSDB_MINOR, options) +
         DescribeAssertions(RocksDbHasAssertions());
}

}  // namespace strata::bench
