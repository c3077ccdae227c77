#include "strata/prefixed.h"

#include <string>
#include <utility>

#include "base/status.h"
#include "recipes/at_once.h"
#include "recipes/prefix_codec.h"

namespace strata {
namespace {

class PrefixedReader : public WatchReader {
 public:
  PrefixedReader(size_t prefix_size, std::unique_ptr<WatchReader> reader)
      : prefix_size_(prefix_size), reader_(std::move(reader)) {}

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    ASSIGN_OR_RETURN(std::optional<WatchedChanges> next,
                     reader_->Next(timeout));
    if (!next.has_value()) return next;
    for (WatchedChange& change : next->changes) {
      change.kv = Cut(change.kv);
      if (change.prev.has_value()) change.prev = Cut(*change.prev);
    }
    return next;
  }
  Revision compact_revision() const override {
    return reader_->compact_revision();
  }
  void Stop() override { reader_->Stop(); }

 private:
  Record Cut(const Record& record) const {
    KeyValue kv = *record;
    kv.key.remove_prefix(prefix_size_);
    return {kv, std::make_shared<const Record>(record)};
  }

  const size_t prefix_size_;
  const std::unique_ptr<WatchReader> reader_;
};

class PrefixedDb : public Db, public AtOnce {
 public:
  PrefixedDb(Db* db, std::string_view prefix) : db_(db), prefix_(prefix) {}

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return Cut(db_->Put(AddPrefix(prefix_)(request)));
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return Cut(db_->Range(AddPrefix(prefix_)(request)));
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return Cut(db_->DeleteRange(AddPrefix(prefix_)(request)));
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return Cut(db_->Txn(AddPrefix(prefix_)(request)));
  }
  void TxnAtOnce(const TxnRequest& request, Duration timeout,
                 Answered<TxnResult> done) override {
    // The answer may come when this object is gone.
    strata::TxnAtOnce(db_, AddPrefix(prefix_)(request), timeout,
                      [size = prefix_.size(),
                       done = std::move(done)](StatusOr<TxnResult> result) {
                        if (!result.ok()) return done(result.status());
                        done(CutPrefix(size, *std::move(result)));
                      });
  }

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    return db_->GrantLease(ttl_seconds, id);
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return db_->KeepLeaseAlive(id);
  }
  void KeepLeaseAliveAtOnce(LeaseId id, Answered<int64_t> done) override {
    strata::KeepLeaseAliveAtOnce(db_, id, std::move(done));
  }
  Status RevokeLease(LeaseId id) override { return db_->RevokeLease(id); }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  std::vector<LeaseId> Leases() const override { return db_->Leases(); }

  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    AddPrefix add(prefix_);
    return Cut(db_->Watch(add(request)));
  }
  StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(
      const WatchRequest& request) override {
    AddPrefix add(prefix_);
    return Cut(strata::WatchAtOnce(db_, add(request)));
  }

  Status Compact(Revision revision) override { return db_->Compact(revision); }
  Status Snapshot(const std::string& path) override {
    return db_->Snapshot(path);
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return db_->Shrink(std::move(progress));
  }
  Revision revision() const override { return db_->revision(); }
  Status Close() override { return Status::Ok(); }
  bool closed() const override { return db_->closed(); }

 private:
  template <typename T>
  StatusOr<T> Cut(StatusOr<T> result) const {
    if (!result.ok()) return result;
    return CutPrefix(prefix_.size(), *std::move(result));
  }

  StatusOr<std::unique_ptr<WatchReader>> Cut(
      StatusOr<std::unique_ptr<WatchReader>> reader) const {
    if (!reader.ok()) return reader;
    return std::make_unique<PrefixedReader>(prefix_.size(), *std::move(reader));
  }

  Db* const db_;
  const std::string prefix_;
};

StatusOr<LeaseStatus> PrefixedDb::GetLease(LeaseId id) const {
  ASSIGN_OR_RETURN(LeaseStatus status, db_->GetLease(id));
  std::erase_if(status.keys, [this](const std::string& key) {
    return key.size() <= prefix_.size() || !key.starts_with(prefix_);
  });
  for (std::string& key : status.keys) key.erase(0, prefix_.size());
  return status;
}

}  // namespace

std::unique_ptr<Db> Prefixed(Db* db, std::string_view prefix) {
  return std::make_unique<PrefixedDb>(db, prefix);
}

}  // namespace strata
