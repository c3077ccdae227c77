#ifndef STRATA_MEMBER_SLOT_MEMBER_H_
#define STRATA_MEMBER_SLOT_MEMBER_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "db/embed/callbacks.h"
#include "member/db_slot.h"
#include "member/resuming_watch.h"
#include "strata/member.h"

namespace strata::member {

// The calls of a Member that only forward to the Db of its current node.
class SlotMember : public Member {
 public:
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return Forward([&](Db& db) { return db.Range(request); });
  }
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override {
    return Forward([&](Db& db) { return db.GetWithDeadline(key, revision); });
  }
  StatusOr<ReadView> NewView(Revision revision) const override {
    return Forward([&](Db& db) { return db.NewView(revision); });
  }
  StatusOr<ReadView> NewLocalView() const override {
    return Forward([](Db& db) { return db.NewLocalView(); });
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return Forward([&](Db& db) { return db.RevisionAt(time); });
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    return Forward([&](Db& db) { return db.History(key, options); });
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    return Forward([&](Db& db) { return db.Changes(options); });
  }
  DiffIterator Diff(const DiffOptions& options) const override {
    return Forward([&](Db& db) { return db.Diff(options); });
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    return NewResumingWatch(slot_, request);
  }

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return Forward([&](Db& db) { return db.Put(request); });
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return Forward([&](Db& db) { return db.DeleteRange(request); });
  }
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override {
    return Forward([&](Db& db) { return db.Write(batch, options); });
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return Forward([&](Db& db) { return db.Txn(request); });
  }

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    return Forward([&](Db& db) { return db.GrantLease(ttl_seconds, id); });
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return Forward([&](Db& db) { return db.KeepLeaseAlive(id); });
  }
  Status RevokeLease(LeaseId id) override {
    return Forward([&](Db& db) { return db.RevokeLease(id); });
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    return Forward([&](Db& db) { return db.GetLease(id); });
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return Forward([](Db& db) { return db.ListLeases(); });
  }
  std::vector<LeaseId> Leases() const override {
    const auto db = slot_->Get();
    return db.ok() ? (*db)->Leases() : std::vector<LeaseId>();
  }

  Status Compact(Revision revision) override {
    return Forward([&](Db& db) { return db.Compact(revision); });
  }
  Status Snapshot(const std::string& path) override {
    return Forward([&](Db& db) { return db.Snapshot(path); });
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return Forward([&](Db& db) {
      return db.Shrink([this, progress](const ShrinkProgress& step) {
        const embed::CallbackScope scope(this);
        return progress == nullptr || progress(step);
      });
    });
  }
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return Forward([&](Db& db) {
      return db.EraseCompacted([&](const EraseProgress& step) {
        const embed::CallbackScope scope(this);
        return progress == nullptr || progress(step);
      });
    });
  }
  StatusOr<DbStats> GetStats() const override {
    return Forward([](Db& db) { return db.GetStats(); });
  }
  StatusOr<Revision> CurrentRevision() const override {
    return Forward([](Db& db) { return db.CurrentRevision(); });
  }
  Revision revision() const override {
    const auto db = slot_->Last();
    return db == nullptr ? Revision() : db->revision();
  }
  bool closed() const override { return slot_->closed(); }
  StatusOr<ArchiveStatus> GetArchiveStatus() const override {
    return Forward([](Db& db) { return db.GetArchiveStatus(); });
  }
  Status WaitArchived(Revision revision, Duration timeout) override {
    return Forward([&](Db& db) { return db.WaitArchived(revision, timeout); });
  }

  MemberId id() const override {
    const auto db = slot_->Last();
    return db == nullptr ? MemberId() : db->id();
  }
  Leadership leadership() const override {
    const auto db = slot_->Get();
    return db.ok() ? (*db)->leadership() : Leadership();
  }
  StatusOr<std::vector<ClusterMember>> Members() const override {
    return Forward([](ClusterDb& db) { return db.Members(); });
  }
  Status MoveLeader(MemberId to) override {
    return Forward([&](ClusterDb& db) { return db.MoveLeader(to); });
  }

 protected:
  const std::shared_ptr<DbSlot>& slot() const { return slot_; }

  template <typename Call,
            typename Result = std::invoke_result_t<Call, ClusterDb&>>
  Result Forward(const Call& call) const {
    const StatusOr<std::shared_ptr<ClusterDb>> db = slot_->Get();
    if (!db.ok()) return Result(db.status());
    return call(**db);
  }

 private:
  // Shared with watches, which may outlive the Member.
  const std::shared_ptr<DbSlot> slot_ = std::make_shared<DbSlot>();
};

}  // namespace strata::member

#endif  // STRATA_MEMBER_SLOT_MEMBER_H_
