#ifndef STRATA_INCLUDE_STRATA_TRANSACTION_H_
#define STRATA_INCLUDE_STRATA_TRANSACTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "strata/db.h"

// Serializable transactions that read, decide and write, on any Db:
//
//   auto moved = Transact(db, [](Transaction& txn) -> Status {
//     STRATA_ASSIGN_OR_RETURN(auto job, txn.Get("queue/17"));
//     if (!job) return NotFoundError("the job is gone");
//     txn.Delete("queue/17");
//     txn.Put("done/17", (*job)->value);
//     return Status::Ok();
//   });
//
// An attempt reads one revision, and sees its own writes. Those are applied
// together, and only if no key or range that it read has changed. Otherwise the
// function is called again, so it should have no side effects.
//
// Transactions that conflict take turns. Those of one Db do so in order of
// arrival. One that keeps losing to other processes claims what it reads, and
// their transactions then wait before they change that. A turn lasts at most
// twice as long as the previous attempt took, but 2 to 60 seconds, so a stopped
// caller blocks no other for longer. Put, Write and Txn never wait for a turn.
//
// A transaction that only reads has no limit, and never conflicts. In a store
// from Db::Open that is not replicated, no reads have a limit, and transactions
// share their syncs: a repeated attempt may read writes that still wait for
// their sync, and the transaction then ends only once those are durable.
//
// Elsewhere the commit is one Txn, so its limits apply: on a server by default
// 128 writes, and 128 reads. A range or an iterator counts as one read, plus
// one for each key that it returned.
namespace strata {

struct TransactionOptions {
  int attempts_max = kUpdateAttemptsMax;
  // The function runs exactly once, as in LMDB. From Begin to the end of the
  // transaction, all other changes of keys wait, also those by expiry. So the
  // function must not wait for another thread's write, and its own writes past
  // the transaction are refused, even under OutsideTransaction. Only a store
  // from Db::Open that is neither replicated nor shared offers it; any other Db
  // returns Unimplemented.
  bool exclusive = false;
};

struct TransactionRange {
  KeyRange range{};
  int64_t limit = 0;  // 0: no limit. Keys beyond it cause no conflict.
  bool reverse = false;
};

// Used by one thread at a time. Borrows its Db.
class Transaction {
 public:
  // Destroying an uncommitted transaction discards its writes, and ends its
  // turn, which may take a call to the store.
  virtual ~Transaction() = default;

  // A record that this attempt has put has no revisions and no version yet.
  virtual StatusOr<std::optional<Record>> Get(std::string_view key) = 0;
  // Like a Get for each key; see Db::GetMany.
  virtual StatusOr<FoundRecords> GetMany(
      std::span<const std::string_view> keys);
  // In key order.
  virtual StatusOr<std::vector<Record>> Range(
      const TransactionRange& request) = 0;
  // Each move sees the attempt's writes up to that moment, and only the keys
  // that it has passed cause a conflict. `revision` and `skip_gaps` are not
  // allowed. Once the attempt has ended, each move fails.
  // NOLINTNEXTLINE(google-default-arguments): as in Db
  virtual Iterator NewIterator(const IteratorOptions& options = {});

  // Commit returns the errors of these. A put cannot have `prev_kv` or
  // `ignore_value`.
  void Put(std::string_view key, std::string_view value) {
    Put({.key = key, .value = value});
  }
  virtual void Put(const PutRequest& request) = 0;
  void Delete(std::string_view key) { DeleteRange({.key = key}); }
  virtual void DeleteRange(const KeyRange& range) = 0;
  // See Db::DeleteWithin.
  void DeleteWithin(const IteratorOptions& bounds);
  // Unless `condition` holds in the store at the commit, nothing is written,
  // and the error is FailedPrecondition with Reason::kRequirementFailed. It
  // counts as a read. For fencing: txn.Require(lock.StillHeld()).
  virtual void Require(const Compare& condition) = 0;

  // Like DeleteRange, but keeps the keys of locks and of a Session's elections.
  // It reads the range to find them. Only a key with a lease is a conflict.
  virtual Status DeleteExceptLocks(const KeyRange& range);

  // Like Db::Revert: it reads the keys, and buffers the writes. An error
  // buffers nothing. The options cannot have `confirm`.
  virtual StatusOr<RevertResult> Revert(const RevertOptions& options);

  // Like Db::Increment.
  StatusOr<int64_t> Increment(std::string_view key, int64_t delta,
                              std::optional<Duration> ttl = std::nullopt);

  // --- For a program that cannot use Transact, such as an event loop ---

  // An exclusive one waits here for its turn, and its Commit never returns
  // kRetry or kWaiting.
  static StatusOr<std::unique_ptr<Transaction>> Begin(
      Db* db, const TransactionOptions& options = {});

  struct Outcome {
    enum class Kind {
      kCommitted,
      kRetry,    // the transaction is empty again; repeat the reads and writes
      kWaiting,  // it keeps its place; call Commit again, and nothing else
    };
    Kind kind = Kind::kCommitted;
    // kCommitted: the revision of the writes, or else of the reads, or else 0.
    Revision revision{};
    // kWaiting: call again after this time, or when notified.
    Duration pause{};
    bool unchanged = false;  // kCommitted: as in WriteResult
  };
  // Ends the attempt. `timeout` limits only the wait for a turn. After
  // kCommitted or an error, all calls fail.
  virtual StatusOr<Outcome> Commit(Duration timeout) = 0;
  // Call it after kWaiting. `on_ready` is as in WatchReader::NotifyWhenReady,
  // but may never be called.
  virtual void NotifyWhenReady(std::function<void()> on_ready) = 0;
  // Whether a read has failed because the attempt's revision was compacted.
  // Commit then returns kRetry.
  virtual bool outdated() const = 0;

  // Identifies the open attempt within the process.
  virtual uint64_t attempt() const { return 0; }
  // Declares that this thread now runs the function of `attempt` (0: of none),
  // so that its writes through the Db are refused as in Transact. Returns the
  // previous one.
  static uint64_t SetCurrentAttempt(uint64_t attempt);
};

// Calls `body` until its writes are committed, and returns Outcome::revision.
// If `body` returns an error or throws, nothing is written. Returns Aborted
// after `attempts_max` conflicts. After Unavailable or DeadlineExceeded the
// writes may have been applied, once, as for any write.
//
// A write of keys that `body` makes through `db` would not be part of the
// transaction, and fails with FailedPrecondition and Reason::kOwnWrite. Locks,
// leases, other stores and other threads are not affected.
StatusOr<Revision> Transact(Db* db,
                            const std::function<Status(Transaction&)>& body,
                            const TransactionOptions& options = {});

// While it exists, a transaction's function may write through the Db on this
// thread. Such a write, a log line for example, is made in each attempt, and
// stays if the transaction fails.
class OutsideTransaction {
 public:
  OutsideTransaction();
  ~OutsideTransaction();
  OutsideTransaction(const OutsideTransaction&) = delete;
  OutsideTransaction& operator=(const OutsideTransaction&) = delete;

 private:
  const uint64_t outer_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_TRANSACTION_H_
