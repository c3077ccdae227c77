#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/key_value.h"
#include "engine/read/changes.h"
#include "engine/requests.h"
#include "engine/store/plain_ops.h"
#include "engine/store/sorted_puts.h"
#include "engine/store_options.h"
#include "engine/store_stats.h"

namespace strata::engine {

class Deadlines;     // engine/store/deadlines.h
class LeaseTable;    // engine/store/lease_table.h
struct LeaseRecord;  // engine/store/lease_table.h
class PinnedReader;  // engine/store/pinned_reader.h
class RowObserver;   // engine/store/range_usage.h

namespace keep {
struct KeepChange;  // engine/history/policy.h
}  // namespace keep

// The contents of the backend: the complete state after one log entry.
// Thread-safe. Must be destroyed before its Store.
class StoreImage {
 public:
  virtual ~StoreImage() = default;
  virtual LogIndex applied() const = 0;
  virtual StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      Table table) const = 0;
  // Writes the image as a bbolt-format file. Blocks only the caller.
  virtual Status Write(const Backend::Sink& sink) const = 0;
};

// The revision-keyed store: key index, memtable of recent changes, backend.
//
// Reads (const methods) may be called from any thread at any time and never
// wait for a write to the disk. Writes come from one thread, the apply thread,
// in log order; each is visible to reads when the call returns. Writes become
// durable in the background: after a crash the backend has the complete state
// after some log entry (applied()), and replaying the log restores the rest.
class Store {
 public:
  // Reads the index from the backend, and resumes a compaction that is
  // unfinished. `logger` must outlive the store.
  static StatusOr<std::unique_ptr<Store>> Open(std::unique_ptr<Backend> backend,
                                               const StoreOptions& options,
                                               Logger* logger);
  // Opens the index files that `view` names ahead of Open, which then uses them
  // even without IndexFileOptions::env (StoreOptions::index_opener). Changes
  // nothing, and ignores `helper`. Null if no file is named.
  static std::shared_ptr<IndexFileOpener> BeginOpen(
      const View& view, Env* env, const std::string& index_directory,
      Loop* helper);
  virtual ~Store() = default;  // flushes nothing: see Close

  // --- reads: any thread ---

  virtual StatusOr<RangeResult> Range(const RangeRequest& request) const = 0;
  // Like Range for one key. Calls `visit` if the key exists.
  virtual Status Visit(std::string_view key, Revision revision,
                       const std::function<void(const KeyValue&)>& visit) const;
  // The same for a caller that would copy the key and its value, but quicker.
  virtual StatusOr<KeyCopy> CopyKey(std::string_view key,
                                    Revision revision) const;
  // For reads that take several calls, and must survive a compaction.
  virtual std::shared_ptr<PinnedReader> Pin() const = 0;
  // Hashes the changes up to `revision` (0: now). At a compaction's revision,
  // returns its recorded hash, with the previous one as compact_revision.
  virtual StatusOr<HashKvResult> HashKv(Revision revision) const = 0;
  // The hashes recorded by the last few compactions, oldest first; they are
  // forgotten when the store is closed.
  virtual std::vector<HashKvResult> CompactionHashes() const = 0;
  virtual Revision revision() const = 0;
  virtual Revision compact_revision() const = 0;
  // Like compact_revision(), but a purge does not move it. Compact takes any
  // later revision.
  virtual Revision retained_revision() const { return compact_revision(); }
  // The last log entry whose effects reads can see, and the last in the
  // backend.
  virtual LogIndex applied() const = 0;
  virtual LogIndex flushed() const = 0;
  // Bytes of changes not yet in the backend.
  virtual uint64_t memtable_bytes() const = 0;
  // Whether a compaction or a merge of index files is freeing space.
  virtual bool reclaiming() const { return false; }
  // How long new puts should be held back, so that they do not outrun that
  // work. Usually zero. It may end early, so ask again while waiting.
  virtual Duration write_delay() const { return Duration::zero(); }
  virtual BackendSizes Sizes() const = 0;
  // The scrub's findings; each fault is logged too, with file and offset.
  virtual ScrubStats scrub_stats() const = 0;
  virtual StoreStats stats() const = 0;
  // Hashes etcd's tables, except the records of how far the log was applied.
  // Not for the apply thread: waits until the memtables are flushed.
  virtual StatusOr<HashResult> Hash() = 0;
  // One record of a small table (members, cluster, ...), memtable included.
  virtual StatusOr<std::optional<std::string>> Get(
      Table table, std::string_view key) const = 0;
  // Changes in revision order. OutOfRange if `from` is before the compacted
  // revision, as in etcd: the changes of that revision itself may still exist.
  virtual StatusOr<ChangeList> ReadChanges(
      const ChangeRequest& request) const = 0;
  // The encoded KeyValue that `key` had before `revision`; nullopt if it did
  // not exist. OutOfRange if that has been compacted, unless `held`: the caller
  // is the reader that uses HoldChanges.
  virtual StatusOr<std::optional<std::string>> ReadBefore(std::string_view key,
                                                          Revision revision,
                                                          bool held) const = 0;
  // The history of `key` at or before `at`: the last `max` changes, the newest
  // first, without those that a compaction has made unreadable. None if both
  // the index and the backend are damaged.
  virtual std::vector<KeyChange> KeyChanges(std::string_view key, Revision at,
                                            size_t max) const = 0;
  // All of a small table, in key order, memtable included.
  virtual StatusOr<std::vector<std::pair<std::string, std::string>>> List(
      Table table) const = 0;

  // The deadline of the record that `key` has at `revision` (0: now); nullopt
  // if it has none, or there is no such record.
  virtual StatusOr<std::optional<Timestamp>> ReadDeadline(
      std::string_view /*key*/, Revision /*revision*/) const {
    return std::optional<Timestamp>();
  }

  // The leases, and the keys of each.
  virtual const LeaseTable& leases() const = 0;
  // Sets the next revision that the reader of new changes (the watch hub)
  // needs; 0: there is no such reader. A compaction refuses other readers
  // immediately, but keeps the changes until this reader has passed them. Any
  // thread.
  virtual void HoldChanges(Revision from) = 0;

  // --- writes: the apply thread ---

  // Announces the keys of the next writes, so that their parts of the index
  // load concurrently from memory or from the disk. More than kPrefetchKeys
  // evict each other from the CPU caches.
  static constexpr size_t kPrefetchKeys = 128;
  virtual void Prefetch(std::span<const std::string_view> /*keys*/) {}

  // Sets the time and the user of the revision that the current entry may
  // create. The name is borrowed until EndEntry, which resets both.
  virtual void SetStamp(const Stamp& /*stamp*/) {}

  // Reports the later writes and compactions to `observer`; null: to none.
  virtual void SetRowObserver(RowObserver* /*observer*/) {}

  virtual StatusOr<PutResult> Put(const PutRequest& request) = 0;
  virtual StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) = 0;
  // After DataLoss from any write the store is halted: readers see nothing of
  // that write, EndEntry is ignored, and no other write may follow.
  //
  // Atomic: any error in a chosen branch (a compacted or future revision, a
  // missing lease, ...) is found before anything is changed. All changes get
  // one revision, and subs in the order of the operations.
  virtual StatusOr<TxnResult> Txn(const TxnRequest& request) = 0;
  // Like a Txn of `ops`, which are encoded as in engine/store/plain_ops.h.
  // REQUIRES: each is valid, and no put keeps the lease of a key that an
  // earlier one deletes
  virtual StatusOr<OpsResult> Write(std::string_view ops) = 0;
  // Immediately makes all revisions before `revision` unreadable; the space is
  // freed in bounded steps on the flusher. `done`, which may be null, is called
  // there when the compaction is physically finished.
  virtual Status Compact(Revision revision, std::function<void()> done) = 0;
  // Changes which history is kept. With `purge_at`, which a purge needs, it
  // also compacts as Compact does, unless that revision has been compacted. The
  // history before it is then held until users compact.
  virtual Status ChangeKept(const keep::KeepChange& /*change*/,
                            Revision /*purge_at*/,
                            const std::function<void()>& /*done*/) {
    return UnimplementedError("this store keeps no history past a compaction");
  }
  // Calls `done` as Compact does, when all compactions so far have finished,
  // including one that Open has resumed; immediately if there is none.
  virtual void AfterCompactions(const std::function<void()>& done) { done(); }
  // Fails, in etcd's order, for a missing id, too long a TTL, or an id in use.
  virtual Status GrantLease(const LeaseRecord& lease) = 0;
  // Deletes the lease and, in key order and under one revision, its keys.
  // Returns the revision after it.
  virtual StatusOr<Revision> RevokeLease(LeaseId id) = 0;
  // Records a lease's remaining TTL, for the next leader.
  virtual Status CheckpointLease(LeaseId id, int64_t remaining_seconds) = 0;
  virtual void PutRecord(Table table, std::string_view key,
                         std::string_view value) = 0;
  virtual void EraseRecord(Table table, std::string_view key) = 0;
  // Null only in a subclass outside Strata. Do not keep the pointer.
  virtual Deadlines* deadlines() { return nullptr; }
  // Ends the entry: the writes since the last call belong to it, and go into
  // the backend together with `index`.
  virtual void EndEntry(LogIndex index, Term term) = 0;
  // From Withhold to Publish, entries are applied before they are durable.
  // Reads, applied() and the backend get none of them, but a PinnedReader can
  // ask for them. Only Put, DeleteRange and Write may make these entries.
  virtual void Withhold() = 0;
  virtual void Publish() = 0;
  // In place of Publish, if the log has failed. No write may follow.
  virtual void FailWithheld(const Status& error) = 0;
  // Like revision(), but with those entries. Any thread.
  virtual Revision written_revision() const = 0;
  // A running checksum of the changes to keys, leases, users and roles, which
  // continues from the value that was set, and is stored with each flush. It is
  // 0 after Open, and neither computed nor stored while it is 0.
  virtual uint64_t checksum() const { return 0; }
  virtual void SetChecksum(uint64_t /*checksum*/) {}

  // Writes sorted puts straight to the backend and the index files. Unless the
  // store cannot do that now, this pauses the background work and calls `turn`,
  // which may have the apply thread call its argument once, between entries.
  // Blocks; not for the apply thread or the flusher.
  //
  // The argument makes the puts durable and visible as the entry `index`, and
  // returns the store's revision. If that has not changed, it has declined, and
  // has not ended the entry. After an error the puts may be on the disk, and no
  // write may follow. REQUIRES: the log is durable up to `index`
  using IngestPuts = std::function<StatusOr<Revision>(
      const SortedPuts& puts, const Stamp& stamp, LogIndex index, Term term)>;
  virtual void Ingest(const std::function<void(const IngestPuts&)>& /*turn*/) {}

  // Writes the memtable to the backend and syncs it; `done` is called on the
  // flusher. Any thread.
  virtual void Flush(std::function<void(Status)> done) = 0;
  // A consistent image of all applied changes, memtable included, as a
  // bbolt-format file. Blocks only the caller. Any thread.
  virtual Status WriteSnapshot(const Backend::Sink& sink) = 0;

  // An image of the flushed state. Pins space, so release it soon. Any thread.
  virtual StatusOr<std::shared_ptr<const StoreImage>> Image() const = 0;

  // Shrinks the backend's file, in bounded steps on the flusher with pauses
  // between them, while reads and writes continue. Afterwards the file holds no
  // part of a change that a compaction had erased before the call. `progress`,
  // which may be null, is called after each step; once it returns false the
  // request is canceled (Canceled). `done` is called with the result, or with
  // Aborted if a reader, which it names, has blocked all steps for 30 s. Both
  // run on the flusher. Requests share their steps. Shrink also finishes
  // rewriting the index files for a changed IndexFileOptions::value_bytes, if
  // `converts` is set. Any thread.
  using ShrinkWatch = std::function<bool(const ShrinkProgress&)>;
  using ShrinkDone = std::function<void(const StatusOr<ShrinkProgress>&)>;
  virtual void Shrink(ShrinkWatch progress, ShrinkDone done) = 0;
  // Like Shrink, but only makes the file shorter, which writes less.
  virtual void ReleaseSpace(ShrinkDone done) {
    Shrink(nullptr, std::move(done));
  }
  // Calls `done` on the flusher once the compactions so far have erased their
  // changes from the backend; with Aborted if a reader has held them back for
  // 30 s. Any thread.
  virtual void AfterCompactions(const std::function<void(Status)>& done) {
    done(UnimplementedError("this store cannot wait for compactions"));
  }
  // Rewrites the index files that may have changes which compactions have
  // erased, and calls `done` on the flusher once those files are removed. Any
  // thread.
  virtual void PurgeIndex(const std::function<void(Status)>& done) {
    done(UnimplementedError("this store cannot purge its index"));
  }
  // Readers of states that were replaced at least `age` ago, as of the last
  // flush; the oldest first. Any thread.
  virtual std::vector<OldReader> OldReaders(Duration age) const = 0;

  // Writes the memtable and stops the background work. Blocks. No callback of
  // an earlier call runs after Close has returned, unless Close was itself
  // called from a callback. No method may be called afterwards.
  virtual Status Close() = 0;
  // Stops the background work and writes nothing more: the store has been
  // replaced. Waiting callers get an error. Reads continue. Apply thread only.
  virtual void Abandon() = 0;
};

}  // namespace strata::engine
