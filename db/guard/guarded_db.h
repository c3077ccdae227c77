#ifndef STRATA_DB_GUARD_GUARDED_DB_H_
#define STRATA_DB_GUARD_GUARDED_DB_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "db/guard/guard.h"
#include "db/guard/readers.h"
#include "strata/db.h"

namespace strata::api {

// The object that a program holds. It forwards Db's calls through `Runner`,
// which is a Guard or has the same methods. `Base` is Db, Member or Client.
template <typename Base, typename Runner = Guard>
class GuardedDb : public Base {
 public:
  template <typename... Args>
  explicit GuardedDb(Args... args) : guard_(std::move(args)...) {}

  Runner* guard() const { return &guard_; }

  using Base::DeleteRange;
  using Base::KeepLeaseAlive;
  using Base::Put;
  using Base::Range;
  using Base::Txn;
  using Base::Watch;

  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override {
    return Run(CallKind::kGet, [&](Db& db) { return db.Get(key, revision); });
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    return Run(CallKind::kRead,
               [&](Db& db) { return db.GetWithDeadline(key, revision); });
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return Run(CallKind::kRead, [&](Db& db) { return db.Range(request); });
  }
  StatusOr<ReadView> NewView(Revision revision) const override {
    return Run(CallKind::kRead,
               [&](Db& db) { return GuardView(db.NewView(revision)); });
  }
  StatusOr<ReadView> NewLocalView() const override {
    return Run(CallKind::kRead,
               [](Db& db) { return GuardView(db.NewLocalView()); });
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return Run(CallKind::kRead, [&](Db& db) { return db.RevisionAt(time); });
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    return Run(CallKind::kRead,
               [&](Db& db) { return db.History(key, options); });
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    return Run(CallKind::kRead,
               [&](Db& db) { return GuardWatch(db.Watch(request)); });
  }

  StatusOr<PutResult> Put(const PutRequest& request) override {
    return Run(CallKind::kWrite, [&](Db& db) { return db.Put(request); });
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return Run(CallKind::kWrite,
               [&](Db& db) { return db.DeleteRange(request); });
  }
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override {
    return Run(CallKind::kWrite,
               [&](Db& db) { return db.Write(batch, options); });
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return Run(CallKind::kWrite, [&](Db& db) { return db.Txn(request); });
  }

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    return Run(CallKind::kWrite,
               [&](Db& db) { return db.GrantLease(ttl_seconds, id); });
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return Run(CallKind::kRead, [&](Db& db) { return db.KeepLeaseAlive(id); });
  }
  Status RevokeLease(LeaseId id) override {
    return Run(CallKind::kWrite, [&](Db& db) { return db.RevokeLease(id); });
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    return Run(CallKind::kRead, [&](Db& db) { return db.GetLease(id); });
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return Run(CallKind::kRead, [](Db& db) { return db.ListLeases(); });
  }

  Status Compact(Revision revision) override {
    return Run(CallKind::kWrite, [&](Db& db) { return db.Compact(revision); });
  }
  Status Snapshot(const std::string& path) override {
    return Run(CallKind::kWrite, [&](Db& db) { return db.Snapshot(path); });
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return Run(CallKind::kWrite,
               [&](Db& db) { return GuardShrink(&db, std::move(progress)); });
  }
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return Run(CallKind::kWrite,
               [&](Db& db) { return db.EraseCompacted(progress); });
  }
  Status Refresh() override {
    return Run(CallKind::kRead, [](Db& db) { return db.Refresh(); });
  }
  StatusOr<DbStats> GetStats() const override {
    return Run(CallKind::kRead, [](Db& db) { return db.GetStats(); });
  }
  StatusOr<Revision> CurrentRevision() const override {
    return Run(CallKind::kRead, [](Db& db) { return db.CurrentRevision(); });
  }
  StatusOr<ArchiveStatus> GetArchiveStatus() const override {
    return Run(CallKind::kRead, [](Db& db) { return db.GetArchiveStatus(); });
  }
  Status WaitArchived(Revision revision, Duration timeout) override {
    return Run(CallKind::kRead,
               [&](Db& db) { return db.WaitArchived(revision, timeout); });
  }

  ChangeIterator Changes(const ChangesOptions& options) override {
    auto changes = Run(CallKind::kRead, [&](Db& db) {
      return StatusOr<ChangeIterator>(GuardChanges(db.Changes(options)));
    });
    if (changes.ok()) return *std::move(changes);
    return Contain([&] { return ChangeIterator(changes.status()); });
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    auto diff = Run(CallKind::kRead, [&](Db& db) {
      return StatusOr<DiffIterator>(GuardDiff(db.Diff(options)));
    });
    if (diff.ok()) return *std::move(diff);
    return Contain([&] { return DiffIterator(diff.status()); });
  }
  std::vector<LeaseId> Leases() const override {
    return OrEmpty([](Db& db) { return db.Leases(); });
  }
  Revision revision() const override {
    return OrEmpty([](Db& db) { return db.revision(); });
  }
  Status Close() override { return guard_.Close(); }
  bool closed() const override { return guard_.closed(); }

 protected:
  template <typename Body>
  std::invoke_result_t<Body, Base&> Run(CallKind kind, const Body& body) const {
    return guard_.Run(kind,
                      [&](Db& db) { return body(static_cast<Base&>(db)); });
  }
  // For a call that has no way to return an error.
  template <typename Body, typename T = std::invoke_result_t<Body, Base&>>
  T OrEmpty(const Body& body) const {
    auto result =
        Run(CallKind::kRead, [&](Base& db) { return StatusOr<T>(body(db)); });
    return result.ok() ? *std::move(result) : T();
  }

 private:
  mutable Runner guard_;
};

}  // namespace strata::api

#endif  // STRATA_DB_GUARD_GUARDED_DB_H_
