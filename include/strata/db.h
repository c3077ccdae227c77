#ifndef STRATA_INCLUDE_STRATA_DB_H_
#define STRATA_INCLUDE_STRATA_DB_H_

#include <atomic>
#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "strata/changes.h"
#include "strata/diff.h"
#include "strata/erase.h"
#include "strata/iterator.h"
#include "strata/keep.h"
#include "strata/options.h"
#include "strata/read_view.h"
#include "strata/record.h"
#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"
#include "strata/undo.h"
#include "strata/version.h"
#include "strata/write_batch.h"

// Strata as a library: a durable, ordered key-value store with history, watches
// and leases. It needs no server. stratad or etcd can later serve a directory
// written here, and the other way round.
//
//   auto db = strata::Db::Open("/var/lib/app");
//   if (!db.ok()) return Fail(db.status());
//   auto put = (*db)->Put("color", "blue");  // durable when it returns
//   auto color = (*db)->Get("color");                  // blue
//   (*db)->Put("color", "red");
//   auto before = (*db)->Get("color", put->revision);  // still blue
//
// docs/embedded.md is the manual; docs/examples has complete programs.
// NOLINTBEGIN(google-default-arguments): programs rely on these defaults.
namespace strata {
namespace api {
class LocalStore;
class TurnQueue;
struct Unprefixed;
}  // namespace api

// The changes of whole revisions, in order. If there are none, this is a
// progress notification: the watch has seen everything up to `revision`.
struct WatchedChanges {
  Revision revision{};
  std::vector<WatchedChange> changes;
};

// Reads the changes of one watch. Unread changes do not pile up in memory; they
// are read from the store on demand. To resume later, even after a restart,
// watch again from the revision after the last one read. Used by one thread,
// except for Stop. May outlive its Db.
class WatchReader {
 public:
  virtual ~WatchReader() = default;

  // Waits up to `timeout` for changes; returns nullopt on timeout or after
  // Stop. Duration::max() waits without limit; zero or less does not wait.
  // Returns OutOfRange if the next change has been compacted, and
  // compact_revision() is then the first revision that can be watched. Returns
  // Canceled once the Db is closed. Every later call repeats an error.
  virtual StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) = 0;
  virtual Revision compact_revision() const = 0;

  // Makes a waiting Next, and all later ones, return. Any thread may call it.
  virtual void Stop() = 0;

  // Lets one thread read many watches. Call it after Next has returned nullopt.
  // `on_ready` is then called once, when Next may have changes or an error: on
  // any thread, perhaps before this returns or after the reader is destroyed.
  // It must not block, throw or call the library. It replaces an earlier one.
  // Returns false if the reader cannot notify now; call Next again soon then.
  virtual bool NotifyWhenReady(const std::function<void()>& /*on_ready*/) {
    return false;
  }
};

// The state of a lease. When a lease expires, its keys are deleted.
struct LeaseStatus {
  LeaseId id{};
  int64_t ttl_seconds = 0;  // as granted; at least 2
  Duration left{};          // until it expires; never negative
  std::vector<std::string> keys;
};

// While writes are in progress, the fields may be from different moments.
struct DbStats {
  Revision revision{};
  // The oldest that Range can read; 1 or more. Rules and purges keep older
  // ones.
  Revision oldest_revision{};
  int64_t keys = 0;
  int64_t leases = 0;
  // The size of the database file, and the part of it that is in use. Neither
  // includes the log. On a Client they describe one member.
  uint64_t file_bytes = 0;
  uint64_t live_bytes = 0;
  // Recent writes that are only in the log and in memory. 0 on a Client.
  uint64_t unflushed_bytes = 0;
};

// Computes a key's new value from its current one (nullopt if the key does not
// exist). Returning nullopt leaves the key unchanged. It may be called several
// times, so it should have no side effects. As in a transaction, it cannot
// write through the Db.
using Edit = std::function<std::optional<std::string>(
    std::optional<std::string_view> now)>;
inline constexpr int kUpdateAttemptsMax = 1000;

// Thread-safe. A write returns when it is durable and visible to reads;
// concurrent writes share one fdatasync. A read never waits for a write. Errors
// have etcd's codes and messages. Every result owns its memory, and stays valid
// after Close and after the Db is destroyed.
//
// Writes block while they outpace the disk; see DbOptions::max_tail_bytes. A
// blocked write returns an error if the disk fails or is full, or on Close.
//
// A call from a callback (on_fatal, Shrink's progress) that would wait for that
// callback, such as Close or Shrink, returns FailedPrecondition. A callback may
// allocate and throw like the program's other code; the store is not affected.
//
// A shortage of memory, descriptors or threads is an error for that call. In a
// forked child, an inherited Db returns FailedPrecondition. See docs/host.md.
//
// A subclass must implement only the pure virtual methods. The others have
// defaults that are built on those.
class Db {
 public:
  // Opens the store in `directory`, and creates it if it is missing. Returns
  // Unavailable, naming the holder, if another process has it open, and
  // InvalidArgument, naming the field, for an invalid option. Returns DataLoss,
  // naming file and offset, if the data that it reads is damaged, and then
  // changes nothing. The remaining data is verified when it is read, and in the
  // background (DbOptions::scrub).
  static StatusOr<std::unique_ptr<Db>> Open(const std::string& directory,
                                            DbOptions options = {});
  // Closes the store. Call Close() first to learn of errors.
  virtual ~Db() = default;

  // --- Reads. A future revision is OutOfRange, and so is a compacted one
  // unless it is kept (see Keep); 0 is the current revision. ---

  // Returns the key's value at `revision`, or nullopt if it did not exist. A
  // version that History lists can be read even if its revision is compacted.
  virtual StatusOr<std::optional<Record>> Get(std::string_view key,
                                              Revision revision = Revision());
  // Reads many keys at one revision, as a view does. Their waits for memory,
  // the disk or the network overlap, so it is quicker than a Get for each.
  StatusOr<FoundRecords> GetMany(std::span<const std::string_view> keys,
                                 Revision revision = Revision()) const;
  // Reads a range into memory. For a large range, use an iterator.
  virtual StatusOr<RangeResult> Range(const RangeRequest& request) const = 0;

  // Errors are reported by Iterator::status().
  Iterator NewIterator(const IteratorOptions& options = {}) const;
  virtual StatusOr<ReadView> NewView(Revision revision = Revision()) const;
  // Like NewView, but a replicated store (a Member, DbOptions::replication)
  // returns its local copy, which may be stale. That works without the network.
  virtual StatusOr<ReadView> NewLocalView() const { return NewView(); }

  // Returns the revision that was current at `time`: 1 before the first write,
  // and the current one after the last. Times that are out of order by up to a
  // second are tolerated, so the result may include writes of the next second.
  // The message of the second and third error names the possible revisions.
  //   OutOfRange, kCompacted              that revision has been compacted
  //   FailedPrecondition, kAmbiguousTime  a clock jumped, or clocks differed
  //   FailedPrecondition, kTimeNotRecorded  etcd or Strata 1.0 wrote then
  //   Unimplemented, kTimesUnsupported    the server is one of those two
  virtual StatusOr<Revision> RevisionAt(Timestamp time) const;
  // NewView of RevisionAt(time), without the keys whose deadlines had passed.
  StatusOr<ReadView> NewViewAt(Timestamp time) const;
  // Like NewView and NewViewAt, but ranges and iterators leave out the keys
  // whose past is unknown, and ReadView::Gaps lists those. A Get of such a key
  // still fails. The Db must exist for as long as the view reads.
  StatusOr<ReadView> NewPartialView(Revision revision) const;
  StatusOr<ReadView> NewPartialViewAt(Timestamp time) const;

  // Returns the puts and deletes of `key`, newest first. After a compaction the
  // oldest entry is the value that the key had at its oldest readable revision,
  // if any. For the next page, pass the revision before the last entry; after
  // the oldest, that page is empty. An earlier revision is OutOfRange.
  virtual StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options = {});
  // Errors are reported by ChangeIterator::status().
  virtual ChangeIterator Changes(const ChangesOptions& options = {});

  // Watches a key or a range, from now on or from a revision that has not been
  // compacted. Returns InvalidArgument for an empty range.
  virtual StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) = 0;

  // --- Writes ---

  StatusOr<PutResult> Put(std::string_view key, std::string_view value) {
    return Put({.key = key, .value = value});
  }
  StatusOr<PutResult> Put(std::string_view key, std::string_view value,
                          const WriteOptions& options);
  // Puts a key that expires after `ttl`; see GetWithDeadline.
  template <std::convertible_to<Duration> Ttl>
  StatusOr<PutResult> Put(std::string_view key, std::string_view value,
                          Ttl ttl) {
    return Put({.key = key, .value = value, .ttl = Duration(ttl)});
  }
  virtual StatusOr<PutResult> Put(const PutRequest& request) = 0;

  StatusOr<DeleteRangeResult> Delete(std::string_view key) {
    return DeleteRange({.range = {.key = key, .end = {}}});
  }
  virtual StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) = 0;
  // Deletes the keys that an iterator with this `prefix`, `begin` and `end`
  // lists. Unlike in a KeyRange, an empty bound is no restriction.
  StatusOr<DeleteRangeResult> DeleteWithin(const IteratorOptions& bounds);

  // Applies all of `batch` in one revision, or none of it. The default sends
  // one Txn, whose limits apply, and ignores `options`.
  virtual StatusOr<WriteResult> Write(const WriteBatch& batch,
                                      const WriteOptions& options = {});

  // Evaluates the compares and runs one branch, atomically and in one revision.
  virtual StatusOr<TxnResult> Txn(const TxnRequest& request) = 0;

  // Read-modify-write: stores edit(current value), and starts again if another
  // writer changed the key in between, so that no update is lost. The key keeps
  // its lease and its deadline. Returns the key's mod_revision afterwards (0 if
  // it does not exist), or Aborted after `attempts_max` conflicts. Concurrent
  // callers take turns, as in <strata/transaction.h>.
  StatusOr<Revision> Update(std::string_view key, const Edit& edit,
                            int attempts_max = kUpdateAttemptsMax);
  // An Update that adds `delta` to a decimal integer, and returns the sum. A
  // missing key counts as 0, and only then gets `ttl`. Any other value is
  // FailedPrecondition, and a sum beyond 64 bits is OutOfRange.
  StatusOr<int64_t> Increment(std::string_view key, int64_t delta = 1,
                              std::optional<Duration> ttl = std::nullopt);

  // --- Keys that expire ---
  //
  // A put with a TTL stores a deadline: the wall-clock time plus the TTL. An
  // ordinary delete removes the key then, or after the next Open. A write, or a
  // read of the current revision, that would meet a key more than a second late
  // waits for that delete, and returns its error if it fails. A read-only
  // store and a standby hide it. A local or serializable read of a replicated
  // store shows the key until a writer has deleted it.
  //
  // Such a put fails with Reason::kDeadlinesUnsupported, and has no effect, if
  // a member is etcd or Strata 1.0, or if a Client talks to one.

  // Like Get, and also returns the deadline of that record. A Client of etcd,
  // and the default, return Reason::kDeadlinesUnsupported.
  virtual StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision = Revision());

  // --- Leases ---

  // Grants a lease that expires after `ttl_seconds` unless it is kept alive.
  // PutRequest::lease attaches a key to it. If `id` is 0 the store chooses one;
  // an id in use is FailedPrecondition. Opening a store resets the TTL of each
  // of its leases.
  virtual StatusOr<LeaseId> GrantLease(int64_t ttl_seconds,
                                       LeaseId id = LeaseId()) = 0;
  // Resets the lease's TTL and returns it in seconds. Returns NotFound if the
  // lease has expired or been revoked.
  virtual StatusOr<int64_t> KeepLeaseAlive(LeaseId id) = 0;
  // Ends the lease and deletes its keys.
  virtual Status RevokeLease(LeaseId id) = 0;
  virtual StatusOr<LeaseStatus> GetLease(LeaseId id) const = 0;
  // Returns all leases, in the order in which they expire.
  virtual StatusOr<std::vector<LeaseId>> ListLeases() const = 0;

  // --- Maintenance ---

  // Discards the history before `revision`; the state at `revision` stays
  // readable. The space is freed in the background.
  virtual Status Compact(Revision revision) = 0;

  // Writes a backup to a new file, in the format of `etcdctl snapshot save`,
  // while other calls continue. The file is either complete and durable, or
  // absent. RestoreBackup (strata/restore.h), stratautl and etcd's tools can
  // restore it.
  virtual Status Snapshot(const std::string& path) = 0;

  // Shrinks the database file while other calls continue, and returns the final
  // sizes; Aborted if a long read (a Snapshot) blocked it for 30 s. `progress`
  // is called after each step, on another thread; false cancels the shrink
  // (Canceled), and so does an exception (Unknown, with its text). The Db also
  // shrinks by itself if much of the file is free (DbOptions::shrink). Unless a
  // view or iterator is open, Shrink first waits up to 30 s for the last
  // Compact to free its space. The file then holds no key or value that a
  // finished compaction has discarded.
  virtual StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress = nullptr) = 0;

  // Moves a read-only store (DbOptions::read_only) to the writer's latest
  // revision; after an error it stays where it was. Existing views, iterators
  // and results are not affected. Other stores are always current, and return
  // OK.
  virtual Status Refresh() { return Status::Ok(); }

  virtual StatusOr<DbStats> GetStats() const;
  virtual StatusOr<Revision> CurrentRevision() const;
  // Like CurrentRevision, but reports no error: a Client then returns 0.
  virtual Revision revision() const = 0;

  // Waits for the calls in progress, flushes all writes to the database file,
  // and releases the directory. It does not wait for a Shrink, a blocked write
  // or a WatchReader::Next, which return an error. Later calls return
  // Unavailable; revision() is then the last revision.
  // May be called again, also concurrently: every call returns the result of
  // the first.
  virtual Status Close() = 0;
  // Whether Close has been called on the store.
  virtual bool closed() const { return false; }

  // --- Continuous backup. Without DbOptions::archive, and on a Client, these
  // return FailedPrecondition. ---

  virtual StatusOr<ArchiveStatus> GetArchiveStatus() const;
  // Uploads without waiting for the next interval, and returns once `revision`
  // (0: the current one) can be restored from the archive. Returns
  // DeadlineExceeded, with the archive's error, after `timeout`.
  virtual Status WaitArchived(Revision revision, Duration timeout);

  // --- Erasure ---

  // Removes the keys and values that were compacted before this call from every
  // file of the data directory, while other calls continue. A Member erases its
  // own directory, and a Client those of all members, one at a time. The result
  // lists what was out of reach; see docs/keep.md. A reader of old data is
  // listed after 30 s. `progress` is called on the calling thread. Returns
  // Unimplemented for etcd. After an error, or to reach more, call it again.
  virtual StatusOr<EraseResult> EraseCompacted(
      const EraseWatch& progress = nullptr);

  // --- Differences ---

  // Lists the keys that differ between two revisions. The cost follows the
  // number of changes between them or the number of keys in the range,
  // whichever is smaller. The default, and a Client of etcd, read the range at
  // both revisions. Errors are reported by DiffIterator::status().
  virtual DiffIterator Diff(const DiffOptions& options) const;

  // --- Kept history ---
  //
  // The versions that a rule covers survive compactions. Get, GetWithDeadline,
  // views, iterators, History, Changes and Diff read them; Range, Txn and Watch
  // are etcd's calls, and do not. A read that is not covered fails with
  // Reason::kCompacted, and its hint says why. A view does not hold a kept
  // revision. For a kept time, RevisionAt returns a revision at which the kept
  // keys had the same state.
  //
  // On a Client all but Gaps and PurgedRevision need root. Keep, RemoveKeepRule
  // and Purge fail with Reason::kKeepUnsupported while a member is etcd or a
  // Strata before 1.2.

  // Adds or replaces the rule of a prefix. It is stored with the data, and
  // covers all history that is still readable. A shorter rule discards
  // immediately.
  virtual Status Keep(const KeepRule& rule);
  // Its keys then follow the next shorter prefix, and keep the history that its
  // rule covers. NotFound if there is no rule.
  virtual Status RemoveKeepRule(std::string_view prefix);
  // In the order of the prefixes.
  virtual StatusOr<std::vector<KeptPrefix>> ListKeepRules() const;
  // Lists the selected keys that cannot be read at a revision, in key order.
  // After kGapsMax results, continue at the last one's `end`.
  virtual StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const;

  // Forgets the past versions of some keys, and then erases as EraseCompacted
  // does. Deleted keys seem never to have existed. A current value stays, and
  // its key is a gap before it; Changes omits what was purged.
  //
  // To etcd's calls this is a compaction of all history, but the calls above
  // read that of the other keys until Compact takes it. ResourceExhausted,
  // without any effect, if the disk has no space to save it. After an error,
  // call it again.
  //
  // An open view or iterator of this Db keeps the bytes in the files. If one is
  // not read for a second, the result lists it, and the erasure is left undone.
  virtual StatusOr<EraseResult> Purge(const PurgeRequest& request,
                                      const EraseWatch& progress = nullptr);
  // No purge has removed a change after this revision, of any key; 0 if none
  // has removed any. A program that copies keys would miss a purged delete. So
  // without `skip_gaps`, a Diff or a forward Changes fails with
  // Reason::kCompacted if it continues from an earlier revision, other than the
  // first. Unimplemented if the server is etcd or Strata 1.2.
  virtual StatusOr<Revision> PurgedRevision() const;

  // --- Authors, revert and undo ---

  // Returns a Db whose writes, transactions and undos have `author` as their
  // WatchedChange::by: db->By("ann")->Put("color", "red"). The name is a claim,
  // and grants nothing. An empty one is none; with more than kAuthorBytesMax
  // bytes, writes return InvalidArgument. etcd and Strata before 1.2 ignore it.
  //
  // The result borrows this Db, and its Close does nothing. The name passes
  // through a subclass that forwards a write on the calling thread.
  std::unique_ptr<Db> By(std::string_view author);

  // Writes the inverse of the selected revisions as one new revision, with the
  // earlier leases and deadlines. It touches no other key, and no lock or
  // election. Check RevertResult::complete, and under a prefix also `partial`.
  // After these errors nothing is written:
  //   Aborted             a key has another value by now; see RevertConflict
  //   NotFound            the one revision has changed no selected key
  //   Reason::kCompacted  a part of the past is unknown
  //   kTooManyOps, kRequestTooLarge  it does not fit into one write
  StatusOr<RevertResult> Revert(const RevertOptions& options);
  StatusOr<RevertResult> Revert(Revision revision) {
    return Revert({.revision = revision});
  }

  // Puts the selected keys back to their state at a revision or time, with
  // their leases and deadlines, whoever has changed them since. It leaves locks
  // and elections alone. Reason::kCompacted if no selected key's past is known.
  //
  // If it fits into one write, it is a transaction that has read all selected
  // keys; after too many conflicts it writes nothing. A larger one skips the
  // keys that change meanwhile, and after an error some keys may be restored:
  // repeat it with the same revision. Either way, check UndoResult::complete.
  //
  // A time before the first write is InvalidArgument if the undo would delete
  // keys, unless it has `confirm` or `dry_run`.
  StatusOr<UndoResult> Undo(Revision to, const UndoOptions& options = {});
  StatusOr<UndoResult> Undo(Timestamp to, const UndoOptions& options = {});

 private:
  // Expires with this object, which tells the default views that it is gone. A
  // copy of a Db has its own.
  struct Lifetime {
    Lifetime() = default;
    Lifetime(const Lifetime&) {}
    Lifetime& operator=(const Lifetime&) { return *this; }

    std::shared_ptr<const void> token = std::make_shared<char>();
  };
  Lifetime lifetime_;

  // The queue in which transactions take turns. The first one creates it.
  friend class api::TurnQueue;
  struct Turns {
    Turns() = default;
    Turns(const Turns&) {}
    Turns& operator=(const Turns&) { return *this; }
    ~Turns();

    std::atomic<api::TurnQueue*> queue = nullptr;
  };
  Turns turns_;
  // A Db that only adds a prefix to the keys of another one prepends it to
  // `*prefix` and returns that Db, so that the two share one queue. One that
  // stores its keys as they are given returns itself.
  virtual Db* ForwardsTo(std::string* /*prefix*/) { return nullptr; }
  // The short path of transactions, in a store that is not replicated.
  virtual api::LocalStore* local_store() { return nullptr; }
  friend struct api::Unprefixed;
};

}  // namespace strata
// NOLINTEND(google-default-arguments)

#endif  // STRATA_INCLUDE_STRATA_DB_H_
