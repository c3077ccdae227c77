#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/worker.h"
#include "engine/read/keyspace.h"
#include "engine/requests.h"
#include "engine/stamp.h"
#include "engine/store/damage_handler.h"
#include "engine/store/deadlines.h"
#include "engine/store/lease_table.h"
#include "engine/store/plain_ops.h"
#include "engine/store/range_usage.h"
#include "engine/store/restore.h"
#include "engine/store_options.h"
#include "engine/store_stats.h"

namespace strata::engine {

// The store's in-memory state after the log entries applied so far, and the
// operations that change it. It owns the keyspace, the leases and the memtable.
// Readers and background work borrow them; each has a lock of its own.
//
// The operations are for the apply thread alone. Their changes belong to a log
// entry, which the first operation begins and EndEntry ends. After a crash the
// backend has the state after some entry, whole, and the log brings back the
// rest (MemtableFlusher).
class AppliedState {
 public:
  // For the arguments see MemtableFlusher and DamageHandler.
  AppliedState(Worker* worker, Backend* backend, const StoreOptions& options,
               MemtableFlusher::Callback after_run,
               std::function<void()> rebuilt, Logger* logger);

  // Loads the state from the backend: see Restore. Call once, before any other
  // method.
  StatusOr<Restored> Open(std::shared_ptr<const View> view,
                          const StoreOptions& options, Logger* logger);

  Keyspace* keyspace() { return &keyspace_; }
  const Keyspace* keyspace() const { return &keyspace_; }
  MemtableFlusher* flusher() { return &flusher_; }
  const MemtableFlusher* flusher() const { return &flusher_; }
  DamageHandler* damage() { return &damage_; }
  const LeaseTable& leases() const { return leases_; }
  Deadlines* deadlines() { return &deadlines_; }
  const Deadlines* deadlines() const { return &deadlines_; }
  void Count(StoreStats* stats) const;  // any thread
  // About the size that the puts since Open have in the key table.
  uint64_t put_row_bytes() const {
    constexpr uint64_t kRowOverhead = 48;
    return put_bytes_.load(std::memory_order_relaxed) +
           puts_.load(std::memory_order_relaxed) * kRowOverhead;
  }

  // --- a change each; for what is not said here see Store ---

  // See KeyIndex::Warm.
  void Prefetch(std::span<const std::string_view> keys, bool from_disk) const;
  void SetStamp(const Stamp& stamp) { stamp_ = stamp; }
  const Stamp& stamp() const { return stamp_; }
  StatusOr<PutResult> Put(const PutRequest& request);
  StatusOr<DeleteRangeResult> DeleteRange(const DeleteRangeRequest& request);
  // Sets `*count` to the number of operations.
  StatusOr<OpsResult> WriteOps(std::string_view ops, size_t* count);
  Status GrantLease(const LeaseRecord& lease);
  StatusOr<Revision> RevokeLease(LeaseId id);
  // `stored`: whether to write the checkpoint to the lease's record too.
  Status CheckpointLease(LeaseId id, int64_t remaining_seconds, bool stored);
  void PutRecord(Table table, std::string_view key, std::string_view value);
  void EraseRecord(Table table, std::string_view key);
  // Refuses reads before `revision` from now on. Returns the watermark before;
  // -1: there was none.
  StatusOr<Revision> SetCompacted(Revision revision);

  void EndEntry(LogIndex index, Term term);
  void Withhold() { withholds_ = true; }
  void Publish();
  void FailWithheld(const Status& error);
  uint64_t checksum() const { return checksum_; }
  void SetChecksum(uint64_t checksum) { checksum_ = checksum; }
  void set_observer(RowObserver* observer) { observer_ = observer; }
  bool in_entry() const { return memtable_ != nullptr; }
  // The sequence of the open entry's memtable. REQUIRES: in_entry()
  uint64_t sequence() const { return memtable_->sequence(); }

  // --- Store::Ingest, whose puts pass neither the observer nor the checksum

  bool MayIngest() const {
    return observer_ == nullptr && checksum_ == 0 && !halted_ && !withholds_;
  }
  // `leased` has at least the keys that lose a lease.
  void NoteIngested(uint64_t puts, uint64_t bytes,
                    const std::vector<std::string>& leased) {
    for (const std::string& key : leased) leases_.Attach(key, LeaseId());
    puts_.fetch_add(puts, std::memory_order_relaxed);
    put_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  }

  // --- several changes at one revision: BeginEntry, some of these, EndChanges

  void BeginEntry() {
    if (memtable_ == nullptr) memtable_ = flusher_.BeginEntry();
  }
  // The revision that reads of the apply thread see, its own changes included.
  Revision ReadRevision() const {
    return keyspace_.written() + (changes_ > 0 ? 1 : 0);
  }
  // Refuses a lease that does not exist; 0 means no lease.
  Status CheckLease(LeaseId lease) const;
  // REQUIRES: the lease passes CheckLease
  Status AddPut(const PutRequest& request, PutResult* result);
  Status AddDeletes(const DeleteRangeRequest& request,
                    DeleteRangeResult* result);
  // Shows the changes to readers. Returns the revision after them.
  Revision EndChanges();
  // Instead of EndChanges; returns `error`. After DataLoss the entry cannot be
  // applied as other members apply it, so the store halts: the changes stay
  // hidden, EndEntry does nothing, and the backend stays at an earlier entry.
  Status Fail(Status error);

 private:
  // Makes one revision of what `add` changes.
  template <typename Result, typename Add>
  StatusOr<Result> ApplyAlone(const Add& add);
  ChangeId NextChange() const {
    CHECK_LT(changes_, UINT32_MAX);
    return {keyspace_.written() + 1, changes_};
  }
  // Puts or deletes one key in the index and the memtable. Nothing, without a
  // change, if a key to delete does not exist. `known`: see KeyIndex::Put.
  using Changed = std::optional<RowObserver::Kind>;
  StatusOr<Changed> Change(const PlainOp& op, const KeyState* known)
      REQUIRES(keyspace_.lock);
  // Must follow each change, without the lock.
  void AfterChange(const PlainOp& op, RowObserver::Kind kind);
  // Both of those. Returns whether there was a change.
  StatusOr<bool> Write(const PlainOp& op);
  // KeyNotFound if the key does not exist.
  StatusOr<LeaseId> LeaseOf(std::string_view key) const;
  StatusOr<std::optional<DeadlineTime>> DeadlineOf(const PutRequest& request);
  void AddToChecksum(Table table, std::string_view key, bool erased);

  // In applied_writes.cc.
  Status CheckOps(std::string_view ops, size_t* count) const;
  Status AddOps(std::string_view ops, size_t* count);
  // Applies and clears group_.
  Status AddGroup();
  Status DeleteLeasedKeys(LeaseId id);
  // Replaces a delta that a batch has filled with a run, which is smaller.
  Status PackDelta(uint64_t* packed_bytes);
  // Both return the number of deleted keys. An empty `end` is no bound.
  StatusOr<uint64_t> DeleteKeys(const KeyRange& range);
  StatusOr<uint64_t> DeleteLazily(std::string_view begin, std::string_view end);

  Keyspace keyspace_;
  LeaseTable leases_;
  const std::vector<std::string>* const revoked_keys_;  // see StoreOptions
  const uint64_t eager_deletes_max_;
  const uint64_t batch_delta_bytes_;
  const uint64_t resident_bytes_;

  // Written only by the apply thread.
  uint32_t changes_ = 0;          // made at the next revision
  Memtable* memtable_ = nullptr;  // the active memtable; null between entries
  Stamp stamp_;                   // of the current entry
  bool halted_ = false;
  uint64_t eager_deletes_ = 0;  // of the next revision's ranges
  bool splits_ = false;         // it may be split: see KeyIndex
  // Operations on single keys that are applied together.
  std::vector<PlainOp> group_;
  std::vector<std::string_view> group_keys_;
  std::vector<KeyState> group_states_;
  // While it withholds, the flusher takes all entries for one that is open.
  bool withholds_ = false;
  std::optional<std::pair<LogIndex, Term>> last_withheld_;
  RowObserver* observer_ = nullptr;
  uint64_t checksum_ = 0;
  std::atomic<uint64_t> puts_{0};
  std::atomic<uint64_t> deletes_{0};
  std::atomic<uint64_t> put_bytes_{0};

  MemtableFlusher flusher_;
  DamageHandler damage_;
  Deadlines deadlines_{&keyspace_, &flusher_};
};

}  // namespace strata::engine
