#include <rocksdb/db.h>

#include <vector>

#include "base/bytes.h"
#include "bench/engines/lsm_stores.h"
#include "bench/history/peer_versions.h"

namespace strata::bench {
namespace {

// The revision of a version is its user-defined timestamp.
class RocksDbVersions final : public IndexedVersions {
 public:
  Status Open(const StoreOptions& given) {
    rocksdb::Options options = TunedRocksDbOptions(given);
    options.create_if_missing = options.create_missing_column_families = true;
    rocksdb::ColumnFamilyOptions timed(options);
    timed.comparator = RocksDbTimestampOrder();
    const std::vector<rocksdb::ColumnFamilyDescriptor> families = {
        {"default", options}, {"versions", timed}};
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    RETURN_IF_ERROR(
        OpenLsm(&db_, options, given.directory, families, &handles));
    index_.reset(handles[0]);
    versions_.reset(handles[1]);
    return Status::Ok();
  }

  Status Checkpoint(const HistoryCheckpoint& checkpoint) override {
    RETURN_IF_ERROR(FromLsm(db_->SyncWAL()));
    if (!checkpoint.last) return Status::Ok();
    return FromLsm(db_->Flush({}, {index_.get(), versions_.get()}));
  }

  Status Scan(const ScanQuery& query, const RowSink& sink) override {
    const Cursor at(db_->NewIterator(ReadAt(query.at), versions_.get()));
    int64_t left = query.limit;
    query.reverse ? at->SeekForPrev(query.End()) : at->Seek(query.prefix);
    for (; at->Valid() && at->key().starts_with(query.prefix);
         query.reverse ? at->Prev() : at->Next()) {
      const std::string_view value = ValueIn(ViewOfSlice(at->value()));
      if (value.empty()) continue;
      sink(ViewOfSlice(at->key()), value, {});
      if (--left == 0) break;
    }
    return FromLsm(at->status());
  }

 private:
  using Cursor = std::unique_ptr<rocksdb::Iterator>;

  // The results of these two are valid until the next call of either.
  const rocksdb::Slice& Stamp(int64_t revision) {
    StoreLittle64(stamp_bytes_, revision);
    return stamp_;
  }
  rocksdb::ReadOptions ReadAt(int64_t revision) {
    rocksdb::ReadOptions options;
    options.timestamp = &Stamp(revision);
    return options;
  }

  Status Write(std::span<const KeyVersion> changes) override {
    rocksdb::WriteBatch batch;
    for (const KeyVersion& one : changes) {
      RETURN_IF_ERROR(FromLsm(batch.Put(versions_.get(), one.key,
                                        Stamp(one.revision), Encode(one))));
      for (const auto& [row, value] : IndexRowsOf(one))
        RETURN_IF_ERROR(FromLsm(batch.Put(index_.get(), row, value)));
    }
    return FromLsm(db_->Write({}, &batch));
  }

  StatusOr<std::string_view> Find(std::string_view key, int64_t at) override {
    found_.Reset();
    const auto status = db_->Get(ReadAt(at), versions_.get(), key, &found_);
    if (status.IsNotFound()) return std::string_view();
    RETURN_IF_ERROR(FromLsm(status));
    return ViewOfSlice(found_);
  }

  Status ChangesOfKey(const ChangeQuery& query, const RowSink& sink) override {
    constexpr char kZero[kNumberBytes] = {};
    const std::string next_key = std::string(query.name) + '\0';
    const rocksdb::Slice oldest(kZero, kNumberBytes), end(next_key);
    rocksdb::ReadOptions options = ReadAt(query.until);
    options.iter_start_ts = &oldest;
    options.iterate_upper_bound = &end;
    const Cursor at(db_->NewIterator(options, versions_.get()));
    int64_t left = query.limit;
    for (at->Seek(query.name); at->Valid(); at->Next()) {
      const std::string_view encoded = ViewOfSlice(at->value());
      sink(query.name, ValueIn(encoded), AuthorIn(encoded));
      if (--left == 0) break;
    }
    return FromLsm(at->status());
  }

  Status WalkIndex(std::string_view from, const IndexVisit& visit) override {
    const Cursor at(db_->NewIterator({}, index_.get()));
    for (at->Seek(from); at->Valid(); at->Next()) {
      if (!visit(ViewOfSlice(at->key()), ViewOfSlice(at->value()))) break;
    }
    return FromLsm(at->status());
  }

  std::unique_ptr<rocksdb::DB> db_;  // outlives the handles and `found_`
  std::unique_ptr<rocksdb::ColumnFamilyHandle> index_, versions_;
  rocksdb::PinnableSlice found_;
  char stamp_bytes_[kNumberBytes] = {};
  const rocksdb::Slice stamp_{stamp_bytes_, kNumberBytes};
};

}  // namespace

OpenedVersions OpenRocksDbVersions(const StoreOptions& options) {
  auto store = std::make_unique<RocksDbVersions>();
  RETURN_IF_ERROR(store->Open(options));
  return store;
}

}  // namespace strata::bench
