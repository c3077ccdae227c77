#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/sharded_pointer.h"
#include "base/thread_annotations.h"
#include "engine/store/store.h"

namespace strata::node {

// A store whose whole content can be replaced by another member's snapshot
// concurrently with calls: each call sees either the old content or the new. A
// read result stays valid as long as the caller holds it.
//
// Reads may come from any thread. Changes, Abandon and Replace are bound to the
// apply thread.
class ReplaceableStore : public engine::Store {
 public:
  explicit ReplaceableStore(std::shared_ptr<engine::Store> store)
      : current_(std::move(store)) {
    store_.Exchange(current_);
  }

  // Cancels the old content's background work, and notifies its waiters. Call
  // before that content's files are touched.
  void Abandon() override { current_->Abandon(); }
  // Switches to the new content. The old one stays in memory until it has no
  // readers and DropOld() has been called.
  void Replace(std::shared_ptr<engine::Store> next);
  void DropOld();

  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<engine::KeyCopy> CopyKey(std::string_view key,
                                    Revision revision) const override {
    return get()->CopyKey(key, revision);
  }
  std::shared_ptr<engine::PinnedReader> Pin() const override;
  StatusOr<engine::HashKvResult> HashKv(Revision revision) const override;
  std::vector<engine::HashKvResult> CompactionHashes() const override {
    return get()->CompactionHashes();
  }
  Revision revision() const override { return get()->revision(); }
  Revision compact_revision() const override {
    return get()->compact_revision();
  }
  LogIndex applied() const override { return get()->applied(); }
  LogIndex flushed() const override { return get()->flushed(); }
  uint64_t memtable_bytes() const override { return get()->memtable_bytes(); }
  bool reclaiming() const override { return get()->reclaiming(); }
  Duration write_delay() const override { return get()->write_delay(); }
  engine::BackendSizes Sizes() const override { return get()->Sizes(); }
  engine::ScrubStats scrub_stats() const override {
    return get()->scrub_stats();
  }
  engine::StoreStats stats() const override { return get()->stats(); }
  StatusOr<engine::HashResult> Hash() override { return get()->Hash(); }
  StatusOr<std::optional<std::string>> Get(engine::Table table,
                                           std::string_view key) const override;
  StatusOr<engine::ChangeList> ReadChanges(
      const engine::ChangeRequest& request) const override;
  StatusOr<std::optional<std::string>> ReadBefore(std::string_view key,
                                                  Revision revision,
                                                  bool held) const override;
  std::vector<engine::KeyChange> KeyChanges(std::string_view key, Revision at,
                                            size_t max) const override {
    return get()->KeyChanges(key, at, max);
  }
  StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      engine::Table table) const override;
  StatusOr<std::optional<Timestamp>> ReadDeadline(
      std::string_view key, Revision revision) const override {
    return get()->ReadDeadline(key, revision);
  }
  engine::Deadlines* deadlines() override { return current_->deadlines(); }
  // Do not keep the reference: it dangles once replaced content is dropped.
  const engine::LeaseTable& leases() const override { return get()->leases(); }
  void HoldChanges(Revision from) override;

  void Prefetch(std::span<const std::string_view> keys) override {
    current_->Prefetch(keys);
  }
  void SetStamp(const engine::Stamp& stamp) override {
    current_->SetStamp(stamp);
  }
  // Holds until the next Replace.
  void SetRowObserver(engine::RowObserver* observer) override {
    current_->SetRowObserver(observer);
  }
  StatusOr<PutResult> Put(const PutRequest& request) override;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<engine::OpsResult> Write(std::string_view ops) override {
    return current_->Write(ops);
  }
  void Withhold() override { current_->Withhold(); }
  void Publish() override { current_->Publish(); }
  void FailWithheld(const Status& error) override {
    current_->FailWithheld(error);
  }
  Revision written_revision() const override {
    return get()->written_revision();
  }
  Status Compact(Revision revision, std::function<void()> done) override;
  Status ChangeKept(const engine::keep::KeepChange& change, Revision purge_at,
                    const std::function<void()>& done) override {
    return current_->ChangeKept(change, purge_at, done);
  }
  Revision retained_revision() const override {
    return get()->retained_revision();
  }
  void AfterCompactions(const std::function<void()>& done) override {
    current_->AfterCompactions(done);
  }
  Status GrantLease(const engine::LeaseRecord& lease) override;
  StatusOr<Revision> RevokeLease(LeaseId id) override;
  Status CheckpointLease(LeaseId id, int64_t remaining_seconds) override;
  void PutRecord(engine::Table table, std::string_view key,
                 std::string_view value) override;
  void EraseRecord(engine::Table table, std::string_view key) override;
  void EndEntry(LogIndex index, Term term) override;
  uint64_t checksum() const override { return current_->checksum(); }
  void SetChecksum(uint64_t checksum) override {
    current_->SetChecksum(checksum);
  }

  void Flush(std::function<void(Status)> done) override;
  void Ingest(const std::function<void(const IngestPuts&)>& turn) override {
    get()->Ingest(turn);
  }
  Status WriteSnapshot(const engine::Backend::Sink& sink) override;
  StatusOr<std::shared_ptr<const engine::StoreImage>> Image() const override;
  void Shrink(ShrinkWatch progress, ShrinkDone done) override;
  void ReleaseSpace(ShrinkDone done) override {
    get()->ReleaseSpace(std::move(done));
  }
  void AfterCompactions(const std::function<void(Status)>& done) override {
    get()->AfterCompactions(done);
  }
  void PurgeIndex(const std::function<void(Status)>& done) override {
    get()->PurgeIndex(done);
  }
  std::vector<engine::OldReader> OldReaders(Duration age) const override;
  Status Close() override { return get()->Close(); }

 private:
  std::shared_ptr<engine::Store> get() const { return store_.Share(); }
  // Whether a reader's hold (`held`) still covers the changes from `from` on.
  // Revisions that were compacted in the new content are gone for all readers.
  bool Held(bool held, Revision from) const;

  // Bound to the apply thread, which needs no lock for it.
  std::shared_ptr<engine::Store> current_;

  // current_, for other threads. It changes under the mutex.
  AtomicShardedPointer<engine::Store> store_;

  mutable Mutex mutex_;
  std::shared_ptr<engine::Store> old_ GUARDED_BY(mutex_);
  Revision held_from_ GUARDED_BY(mutex_);
  Revision gone_before_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
