#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/histogram.h"
#include "engine/background/compactor.h"
#include "engine/background/conversion.h"
#include "engine/background/scrub.h"
#include "engine/background/shrink_scheduler.h"
#include "engine/background/worker.h"
#include "engine/background/write_pacer.h"
#include "engine/history/work/kept_history.h"
#include "engine/read/keyspace.h"
#include "engine/read/read_changes.h"
#include "engine/store/applied_state.h"
#include "engine/store/eraser.h"
#include "engine/store/index_keeper.h"
#include "engine/store/lease_table.h"
#include "engine/store/open_store.h"
#include "engine/store/store.h"

namespace strata::engine {

// The Store, put together. Three kinds of thread meet here:
//
//   readers       read the keyspace
//   apply thread  changes the applied state: keyspace, leases, memtable
//   work          on the flusher (or in Close, Hash and WriteSnapshot): writes
//                 runs, compacts, scrubs, shrinks; one at a time (Worker)
//
// Locks are taken in this order: the worker's, one of the mutexes of the
// classes in engine/background, the keyspace's.
class StoreImpl final : public Store {
 public:
  StoreImpl(std::unique_ptr<Backend> backend, const StoreOptions& options,
            Logger* logger, const WorkOptions& work = {});
  ~StoreImpl() override;

  // Loads the state from the backend. Call once, before any other method.
  Status Restore(const StoreOptions& options, Logger* logger);

  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<KeyCopy> CopyKey(std::string_view key,
                            Revision revision) const override;
  std::shared_ptr<PinnedReader> Pin() const override;
  StatusOr<HashKvResult> HashKv(Revision revision) const override;
  std::vector<HashKvResult> CompactionHashes() const override;
  Revision revision() const override { return keyspace().revision(); }
  Revision compact_revision() const override {
    return keyspace().compact_revision();
  }
  LogIndex applied() const override { return state_.flusher()->applied(); }
  LogIndex flushed() const override { return state_.flusher()->flushed(); }
  uint64_t memtable_bytes() const override {
    const Keyspace& space = keyspace();
    const ReaderLock lock(&space.lock);
    return space.state->memtable_bytes();
  }
  bool reclaiming() const override { return pacer_.has_tasks(); }
  Duration write_delay() const override { return pacer_.Delay(); }
  BackendSizes Sizes() const override;
  Revision retained_revision() const override;
  ScrubStats scrub_stats() const override { return scrub_.stats(); }
  StoreStats stats() const override;
  StatusOr<HashResult> Hash() override;
  StatusOr<std::optional<std::string>> Get(Table table,
                                           std::string_view key) const override;
  StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      Table table) const override;

  StatusOr<std::optional<Timestamp>> ReadDeadline(
      std::string_view key, Revision revision) const override;
  Deadlines* deadlines() override { return state_.deadlines(); }
  const LeaseTable& leases() const override { return state_.leases(); }
  StatusOr<ChangeList> ReadChanges(const ChangeRequest& request) const override;
  StatusOr<std::optional<std::string>> ReadBefore(std::string_view key,
                                                  Revision revision,
                                                  bool held) const override;
  std::vector<KeyChange> KeyChanges(std::string_view key, Revision at,
                                    size_t max) const override;
  void HoldChanges(Revision from) override { compactor_.HoldChanges(from); }

  void Prefetch(std::span<const std::string_view> keys) override;
  void SetStamp(const Stamp& stamp) override { state_.SetStamp(stamp); }
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return state_.Put(request);
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return state_.DeleteRange(request);
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<OpsResult> Write(std::string_view ops) override;
  Status Compact(Revision revision, std::function<void()> done) override;
  Status ChangeKept(const keep::KeepChange& change, Revision purge_at,
                    const std::function<void()>& done) override;
  void AfterCompactions(const std::function<void()>& done) override {
    compactor_.AfterAll(done);
  }
  Status GrantLease(const LeaseRecord& lease) override {
    return state_.GrantLease(lease);
  }
  StatusOr<Revision> RevokeLease(LeaseId id) override {
    return state_.RevokeLease(id);
  }
  Status CheckpointLease(LeaseId id, int64_t remaining_seconds) override {
    return state_.CheckpointLease(id, remaining_seconds,
                                  level_.StoresLeaseCheckpoints());
  }
  void PutRecord(Table table, std::string_view key,
                 std::string_view value) override {
    state_.PutRecord(table, key, value);
  }
  void EraseRecord(Table table, std::string_view key) override {
    state_.EraseRecord(table, key);
  }
  void EndEntry(LogIndex index, Term term) override {
    pacer_.SetWritten(state_.put_row_bytes(),
                      state_.flusher()->stored_per_byte());
    state_.EndEntry(index, term);
  }
  void Withhold() override { state_.Withhold(); }
  void Publish() override { state_.Publish(); }
  void FailWithheld(const Status& error) override {
    state_.FailWithheld(error);
  }
  Revision written_revision() const override { return keyspace().written(); }
  void SetRowObserver(RowObserver* observer) override {
    state_.set_observer(observer);
  }
  uint64_t checksum() const override { return state_.checksum(); }
  void SetChecksum(uint64_t checksum) override { state_.SetChecksum(checksum); }

  void Flush(std::function<void(Status)> done) override {
    state_.flusher()->Flush(std::move(done));
  }
  void Ingest(const std::function<void(const IngestPuts&)>& turn) override;
  Status WriteSnapshot(const Backend::Sink& sink) override;
  StatusOr<std::shared_ptr<const StoreImage>> Image() const override;
  void Shrink(ShrinkWatch progress, ShrinkDone done) override;
  void ReleaseSpace(ShrinkDone done) override {
    kept_.Tidy(/*drains=*/false, [this, done = std::move(done)] {
      shrinker_.ReleaseSpace(done);
    });
  }
  void AfterCompactions(const std::function<void(Status)>& done) override {
    kept_.Hurry(compact_revision());
    eraser_.AfterCompactions(done);
  }
  void PurgeIndex(const std::function<void(Status)>& done) override {
    eraser_.PurgeIndex(done);
  }
  std::vector<OldReader> OldReaders(Duration age) const override {
    return shrinker_.OldReaders(age);
  }
  Status Close() override;
  void Abandon() override;

  // Aborts if an invariant is violated. For tests.
  void Check() const;

 private:
  Status StartCompaction(Revision revision, std::function<void()> done);
  StatusOr<Revision> IngestNow(const SortedPuts& puts, const Stamp& stamp,
                               LogIndex index, Term term) REQUIRES(kWork);
  DamageRecovery* damage() const { return keyspace().damage; }
  const Keyspace& keyspace() const { return *state_.keyspace(); }

  const std::unique_ptr<Backend> backend_;
  const Level level_;
  const bool hashes_compactions_;
  const bool works_on_close_;  // IndexFileOptions::write_on_close

  Worker worker_;
  AppliedState state_;
  WritePacer pacer_;
  ShrinkScheduler shrinker_;
  Compactor compactor_;
  KeptHistory kept_;
  Scrub scrub_;
  RowConversion conversion_;
  IndexKeeper index_keeper_;
  Eraser eraser_;

  std::atomic<uint64_t> txns_{0};  // written by the apply thread
  // Updated by any thread.
  mutable Histogram hash_;
  mutable Histogram hash_revision_;
  Histogram snapshot_;
};

}  // namespace strata::engine
