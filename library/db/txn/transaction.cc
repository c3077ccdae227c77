#include "strata/transaction.h"

#include <algorithm>
#include <chrono>
#include <new>
#include <string>
#include <utility>

#include "base/host/interrupt.h"
#include "base/shortage.h"
#include "base/status.h"
#include "library/db/txn/attempt.h"
#include "library/db/txn/commit.h"
#include "library/db/txn/counter.h"
#include "library/db/txn/local_access.h"
#include "library/db/txn/outside_writes.h"
#include "library/db/txn/priority.h"
#include "library/db/txn/turn_queue.h"

namespace strata {
namespace api {
namespace {

constexpr Duration kInterruptPoll = std::chrono::milliseconds(100);
constexpr Duration kPatienceMin = std::chrono::seconds(2);
// A transaction asks for a LocalStore::Preview in this many attempts, if they
// are this quick. Otherwise the TurnQueue and the Priority serve it better.
constexpr int kPreviewsMax = 8;
constexpr Duration kPreviewedTimeMax = std::chrono::microseconds(500);

// Decides when a transaction has lost often enough to take priority, which
// costs several writes and delays other processes.
class Losses {
 public:
  void Add(Time attempt_began) {
    if (count_++ == 0) since_ = attempt_began;
  }
  bool Starving(Time now) const {
    return count_ >= 4 * tolerated_ ||
           (count_ >= tolerated_ &&
            now - since_ >= std::chrono::milliseconds(100));
  }
  void TookPriority() { count_ = 0; }
  // Plain writes ignore the priority. If they are the cause, it is taken ever
  // more rarely.
  bool PriorityIsUseless() {
    if (count_ < 4) return false;
    count_ = 0;
    tolerated_ *= 2;
    return true;
  }

 private:
  int64_t count_ = 0;
  int64_t tolerated_ = 2;
  Time since_{};
};

//   open       -> committing  Commit; it enters the TurnQueue
//   committing -> ended       its turn has come, and the compares hold
//   committing -> retrying    they do not; it keeps its place
//   committing -> open        they do not, and the store has given a Preview
//   retrying   -> open        it has the Priority, if it is starving
//
// An attempt without writes ends immediately, and so does any error of Commit.
// A commit whose result is unknown is never repeated. An exclusive transaction
// has one attempt, and needs no turn.
class RetryingTransaction final : public Transaction {
 public:
  RetryingTransaction(Db* db, int attempts_max)
      : db_(db),
        attempts_max_(attempts_max),
        local_(db),
        queue_(TurnQueue::Of(db, &prefix_)),
        priority_(db, queue_) {
    Open();
  }
  ~RetryingTransaction() override { End(Revision()).IgnoreError(); }

  // Call at most once, before any other method.
  Status MakeExclusive();
  // Returns once what the attempt has read is durable.
  Status End(Revision committed);

  StatusOr<std::optional<Record>> Get(std::string_view key) override {
    return WhileOpen([&] { return attempt_->Get(key); });
  }
  StatusOr<FoundRecords> GetMany(
      std::span<const std::string_view> keys) override {
    return WhileOpen([&] { return attempt_->GetMany(keys); });
  }
  StatusOr<std::vector<Record>> Range(
      const TransactionRange& request) override {
    return WhileOpen([&] { return attempt_->Range(request); });
  }
  // NOLINTNEXTLINE(google-default-arguments): as in Db
  Iterator NewIterator(const IteratorOptions& options) override {
    StatusOr<Iterator> iterator =
        WhileOpen([&] { return StatusOr(attempt_->NewIterator(options)); });
    return iterator.ok() ? *std::move(iterator) : Iterator(iterator.status());
  }
  void Put(const PutRequest& request) override {
    Buffer([&] { return attempt_->Put(request); });
  }
  void DeleteRange(const KeyRange& range) override {
    Buffer([&] { return attempt_->Delete(range); });
  }
  Status DeleteExceptLocks(const KeyRange& range) override {
    // Its calls of the Db must not wait for this transaction's own hold.
    const AttemptScope scope(exclusive_ ? attempt_id_ : current_attempt);
    return WhileOpen([&] { return attempt_->DeleteExceptLocks(range); });
  }
  StatusOr<RevertResult> Revert(const RevertOptions& options) override {
    const AttemptScope scope(exclusive_ ? attempt_id_ : current_attempt);
    return WhileOpen([&] { return attempt_->Revert(*this, options); });
  }
  void Require(const Compare& condition) override {
    Buffer([&] {
      attempt_->Require(condition);
      return Status::Ok();
    });
  }

  StatusOr<Outcome> Commit(Duration timeout) override;
  void NotifyWhenReady(std::function<void()> on_ready) override {
    if (on_ready) queue_->NotifyWhenReady(&place_, std::move(on_ready));
  }
  bool outdated() const override { return attempt_->outdated(); }
  uint64_t attempt() const override { return attempt_id_; }
  Attempt& current() { return *attempt_; }

 private:
  enum class Phase { kOpen, kCommitting, kRetrying, kEnded };

  template <typename Call>
  auto WhileOpen(const Call& call) -> decltype(call()) try {
    if (phase_ == Phase::kOpen) return call();
    return FailedPreconditionError(
        "the transaction is committing or has ended");
  } catch (const std::bad_alloc&) {
    return OutOfMemoryError(Code::kUnavailable);
  }
  template <typename Call>
  void Buffer(const Call& call) {
    if (error_.ok()) error_ = WhileOpen(call);
  }

  const LocalAccess* local() const {
    return local_.store() != nullptr ? &local_ : nullptr;
  }
  // After a conflict it reads the winner's writes, so that both share a sync.
  void Open() {
    attempt_.emplace(
        db_, local(),
        Attempt::Options{.hold = hold_ || queue_->reads_views(),
                         .sees_withheld = attempts_ > 0 && local() != nullptr,
                         .preview = std::exchange(preview_, {})});
    attempt_id_ = queue_->attempts().Open(/*has_turn=*/attempts_ > 0);
    began_ = queue_->Now();
    phase_ = Phase::kOpen;
  }
  void CloseAttempt() {
    if (phase_ != Phase::kOpen) return;
    attempt_->EndIterators();
    queue_->attempts().Close(attempt_id_);
    phase_ = Phase::kCommitting;
  }
  void EnterQueue();
  static Outcome Waiting(Duration pause) {
    return {.kind = Outcome::Kind::kWaiting, .pause = pause};
  }

  StatusOr<Outcome> Step();
  bool MayWait();
  StatusOr<Outcome> TryCommit();
  // Returns nullopt after a conflict without a Preview.
  StatusOr<std::optional<Outcome>> Send();
  StatusOr<Outcome> Retry();

  Db* const db_;
  const int attempts_max_;
  const LocalAccess local_;
  std::string prefix_;
  TurnQueue* const queue_;
  TurnQueue::Place place_;
  Priority priority_;
  Losses losses_;

  Phase phase_ = Phase::kOpen;
  Status error_;  // of a buffered call
  std::optional<Attempt> attempt_;
  uint64_t attempt_id_ = 0;
  Footprint keys_;
  LocalStore::Preview preview_;  // for the next attempt
  int attempts_ = 0;             // that have ended
  Time began_{};                 // the attempt
  Duration patience_ = kPatienceMin;
  bool wants_preview_ = false;
  bool queued_ = false;
  bool exclusive_ = false;
  bool hold_ = false;  // a compaction has overtaken an attempt
};

Status RetryingTransaction::MakeExclusive() {
  if (local() == nullptr) return ExclusiveUnsupportedError();
  ASSIGN_OR_RETURN(const Revision newest,
                   local_.store()->BeginExclusive(attempt_id_));
  exclusive_ = true;
  attempt_.emplace(db_, local(),
                   Attempt::Options{.sees_withheld = true, .revision = newest});
  return Status::Ok();
}

Status RetryingTransaction::End(Revision committed) {
  if (phase_ == Phase::kEnded) return Status::Ok();
  CloseAttempt();
  phase_ = Phase::kEnded;
  // All writers wait for this call, so it outlasts a shortage.
  if (exclusive_) attempt_->DropWrites();
  while (exclusive_ && !db_->closed() &&
         IsShortage(local_.store()->EndExclusive(attempt_id_))) {
  }
  if (queued_) queue_->Leave(&place_, committed);
  priority_.Release();
  return committed == Revision() ? attempt_->AwaitDurable() : Status::Ok();
}

void RetryingTransaction::EnterQueue() {
  patience_ = std::clamp(2 * (queue_->Now() - began_), kPatienceMin,
                         Duration(kTurnMax));
  keys_ = attempt_->FootprintUnder(prefix_);
  queued_ = true;
  queue_->Enter(&place_, keys_, patience_);
}

StatusOr<Transaction::Outcome> RetryingTransaction::Commit(
    Duration timeout) try {
  std::optional<Time> called;
  while (true) {
    StatusOr<Outcome> outcome = Step();
    if (!outcome.ok()) End(Revision()).IgnoreError();
    if (!outcome.ok() || outcome->kind != Outcome::Kind::kWaiting) {
      return outcome;
    }
    if (!called.has_value()) called = queue_->Now();
    const Duration waited = queue_->Now() - *called;
    if (waited >= timeout) return outcome;
    Duration pause = std::min(outcome->pause, timeout - waited);
    // A caller with a timeout can look for an interrupt by itself.
    const bool interruptible =
        timeout == Duration::max() && thread_interrupt.function != nullptr;
    if (interruptible) pause = std::min(pause, kInterruptPoll);
    queue_->Wait(&place_, pause);
    if (const Status ends = interruptible ? CheckInterrupt() : Status::Ok();
        !ends.ok()) {
      End(Revision()).IgnoreError();
      return ends;
    }
  }
} catch (const std::bad_alloc&) {
  End(Revision()).IgnoreError();
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<Transaction::Outcome> RetryingTransaction::Step() {
  if (phase_ == Phase::kEnded) {
    return FailedPreconditionError("the transaction has ended");
  }
  RETURN_IF_ERROR(error_);
  if (phase_ == Phase::kRetrying) return Retry();
  if (phase_ == Phase::kCommitting) return TryCommit();
  ++attempts_;
  CloseAttempt();
  const bool outdated = attempt_->outdated();
  if (!outdated && !attempt_->needs_commit()) {
    RETURN_IF_ERROR(End(Revision()));
    return Outcome{.revision = attempt_->revision(), .unchanged = true};
  }
  wants_preview_ = local() != nullptr && local_.store()->gives_previews() &&
                   attempts_ <= kPreviewsMax && attempt_->fits_preview() &&
                   priority_.idle() &&
                   queue_->Now() - began_ <= kPreviewedTimeMax;
  const bool needs_turn =
      !exclusive_ && (queued_ || local() == nullptr || !queue_->empty() ||
                      Priority::MayHaveClaims(db_, queue_, began_));
  if (!outdated && !needs_turn) {
    ASSIGN_OR_RETURN(const std::optional<Outcome> committed, Send());
    if (committed.has_value()) return *committed;
  }
  if (exclusive_) {
    return Status(Code::kAborted,
                  "the exclusive transaction has written nothing, because the "
                  "store was reopened, or history that it reverts is gone");
  }
  EnterQueue();
  hold_ |= outdated;
  return !outdated && needs_turn ? TryCommit() : Retry();
}

StatusOr<std::optional<Transaction::Outcome>> RetryingTransaction::Send() {
  ASSIGN_OR_RETURN(const bool purged, attempt_->RestoresPurged());
  std::optional<WriteResult> written;
  if (!purged && local() == nullptr) {
    ASSIGN_OR_RETURN(written, CommitAttempt(db_, &*attempt_));
  } else if (!purged) {
    LocalStore::Commit commit = {.exclusive = exclusive_ ? attempt_id_ : 0};
    // The next in line need not wait for this one's sync.
    if (wants_preview_) {
      commit.preview = &preview_;
      if (std::exchange(queued_, false)) queue_->Leave(&place_, Revision());
    } else if (queued_) {
      commit.on_applied = [this](Revision revision) {
        queue_->Leave(&place_, revision);
      };
    }
    ASSIGN_OR_RETURN(written, attempt_->CommitLocally(std::move(commit)));
  }
  if (!written.has_value()) {
    losses_.Add(began_);
    if (preview_.writer == 0) return std::optional<Outcome>();
    if (attempts_ >= attempts_max_) return TooManyConflicts(attempts_max_);
    Open();
    return std::optional(Outcome{.kind = Outcome::Kind::kRetry});
  }
  RETURN_IF_ERROR(End(written->revision));
  return std::optional(
      Outcome{.revision = written->revision, .unchanged = written->unchanged});
}

// An earlier transaction may be waiting for this one: because this one has
// priority, or because it runs inside that one's function.
bool RetryingTransaction::MayWait() {
  return !priority_.held() &&
         (current_attempt == 0 ||
          !queue_->attempts().HasTurn(current_attempt & ~kOutsideBit));
}

StatusOr<Transaction::Outcome> RetryingTransaction::TryCommit() {
  const TurnQueue::Turn turn = queue_->Poll(&place_);
  const bool may_wait = MayWait();
  if (may_wait && turn.pause > Duration()) return Waiting(turn.pause);
  if (turn.stale) return Retry();
  if (may_wait) {
    const Duration pause = priority_.Yield(keys_);
    if (pause > Duration()) return Waiting(pause);
  }
  ASSIGN_OR_RETURN(const std::optional<Outcome> committed, Send());
  if (committed.has_value()) return *committed;
  if (priority_.held() && losses_.PriorityIsUseless()) priority_.Release();
  if (!queued_) EnterQueue();
  return Retry();
}

StatusOr<Transaction::Outcome> RetryingTransaction::Retry() {
  phase_ = Phase::kRetrying;
  if (attempts_ >= attempts_max_) return TooManyConflicts(attempts_max_);
  // This keeps the place from expiring.
  const Duration blocked = queue_->Poll(&place_).pause;
  // An attempt before its turn would be wasted, and a local one needs no head
  // start.
  if (blocked > Duration() && local() != nullptr && MayWait())
    return Waiting(blocked);
  const bool starving = priority_.idle() && losses_.Starving(queue_->Now());
  if (starving) losses_.TookPriority();
  if (starving || !priority_.idle()) {
    const Duration pause = priority_.Acquire(keys_, patience_);
    if (pause > Duration()) return Waiting(pause);
  }
  Open();
  return Outcome{.kind = Outcome::Kind::kRetry};
}

Status CheckOptions(const Db* db, const TransactionOptions& options) {
  if (db == nullptr) return InvalidArgumentError("a transaction needs a Db");
  if (options.attempts_max < 1) {
    return InvalidArgumentError("a transaction needs at least one attempt");
  }
  return Status::Ok();
}

}  // namespace

Attempt& AttemptOf(Transaction& txn) {
  Attempt& attempt = static_cast<RetryingTransaction&>(txn).current();
  attempt.AwaitDurable().IgnoreError();
  return attempt;
}

}  // namespace api

StatusOr<std::unique_ptr<Transaction>> Transaction::Begin(
    Db* db, const TransactionOptions& options) try {
  RETURN_IF_ERROR(api::CheckOptions(db, options));
  auto txn =
      std::make_unique<api::RetryingTransaction>(db, options.attempts_max);
  if (options.exclusive) RETURN_IF_ERROR(txn->MakeExclusive());
  return txn;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<FoundRecords> Transaction::GetMany(
    std::span<const std::string_view> keys) {
  FoundRecords found;
  for (const std::string_view key : keys) {
    ASSIGN_OR_RETURN(found.emplace_back(), Get(key));
  }
  return found;
}

// NOLINTNEXTLINE(google-default-arguments): as in Db
Iterator Transaction::NewIterator(const IteratorOptions& /*options*/) {
  return Iterator(UnimplementedError("this Transaction lacks NewIterator"));
}

void Transaction::DeleteWithin(const IteratorOptions& bounds) {
  DeleteRange(KeyBounds::Of(bounds).range());
}

Status Transaction::DeleteExceptLocks(const KeyRange& /*range*/) {
  return UnimplementedError("this Transaction lacks DeleteExceptLocks");
}

StatusOr<RevertResult> Transaction::Revert(const RevertOptions& /*options*/) {
  return UnimplementedError("this Transaction lacks Revert");
}

uint64_t Transaction::SetCurrentAttempt(uint64_t attempt) {
  return std::exchange(api::current_attempt, attempt);
}

OutsideTransaction::OutsideTransaction()
    : outer_(Transaction::SetCurrentAttempt(api::current_attempt |
                                            api::kOutsideBit)) {}

OutsideTransaction::~OutsideTransaction() {
  Transaction::SetCurrentAttempt(outer_);
}

StatusOr<int64_t> Transaction::Increment(std::string_view key, int64_t delta,
                                         std::optional<Duration> ttl) try {
  ASSIGN_OR_RETURN(const std::optional<Record> now, Get(key));
  ASSIGN_OR_RETURN(
      const int64_t number,
      api::AddToCounter(key, now ? std::optional((*now)->value) : std::nullopt,
                        delta));
  if (now.has_value()) ttl.reset();
  // ignore_lease is an error for a key that does not exist.
  Put({.key = key,
       .value = std::to_string(number),
       .ignore_lease = now.has_value(),
       .ttl = ttl});
  return number;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<Revision> Transact(Db* db,
                            const std::function<Status(Transaction&)>& body,
                            const TransactionOptions& options) {
  if (body == nullptr) return InvalidArgumentError("Transact needs a function");
  RETURN_IF_ERROR(api::CheckOptions(db, options));
  // Unlike Begin, this allocates nothing.
  std::optional<api::RetryingTransaction> txn;
  RETURN_IF_ERROR(Contain([&] {
    txn.emplace(db, options.attempts_max);
    return options.exclusive ? txn->MakeExclusive() : Status::Ok();
  }));
  while (true) {
    Status done;
    {
      const api::AttemptScope scope(txn->attempt());
      done = body(*txn);
    }
    if (!done.ok() && !txn->outdated()) {
      // The error is a result too, and may rest on a write that was lost.
      RETURN_IF_ERROR(txn->End(Revision()));
      return done;
    }
    ASSIGN_OR_RETURN(const auto outcome, txn->Commit(Duration::max()));
    if (outcome.kind == Transaction::Outcome::Kind::kCommitted) {
      return outcome.revision;
    }
  }
}

}  // namespace strata
