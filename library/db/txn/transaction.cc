#include "strata/transaction.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <new>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/shortage.h"
#include "base/status.h"
#include "base/text.h"
#include "library/db/txn/attempt.h"
#include "library/db/txn/commit.h"
#include "library/db/txn/outside_writes.h"
#include "library/db/txn/priority.h"
#include "library/db/txn/turn_queue.h"

namespace strata {
namespace api {
namespace {

constexpr Duration kPatienceMin = std::chrono::seconds(2);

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
//   retrying   -> open        it has the Priority, if it is starving
//
// An attempt without writes ends immediately, and so does any error of Commit.
// A commit whose result is unknown is never repeated.
class RetryingTransaction : public Transaction {
 public:
  RetryingTransaction(Db* db, int attempts_max)
      : db_(db),
        attempts_max_(attempts_max),
        queue_(TurnQueue::Of(db, &prefix_)),
        priority_(db, queue_) {
    Open();
  }
  ~RetryingTransaction() override { End(Revision()); }

  StatusOr<std::optional<Record>> Get(std::string_view key) override {
    return WhileOpen([&] { return attempt_->Get(key); });
  }
  StatusOr<std::vector<Record>> Range(
      const TransactionRange& request) override {
    return WhileOpen([&] { return attempt_->Range(request); });
  }
  void Put(const PutRequest& request) override {
    Buffer([&] { return attempt_->Put(request); });
  }
  void DeleteRange(const KeyRange& range) override {
    Buffer([&] { return attempt_->Delete(range); });
  }
  Status DeleteExceptLocks(const KeyRange& range) override {
    return WhileOpen([&] { return attempt_->DeleteExceptLocks(range); });
  }
  StatusOr<RevertResult> Revert(const RevertOptions& options) override {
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

  void Open() {
    attempt_.emplace(db_, hold_ || queue_->reads_views());
    attempt_id_ = queue_->attempts().Open(/*has_turn=*/attempts_ > 0);
    began_ = queue_->Now();
    phase_ = Phase::kOpen;
  }
  void End(Revision committed) {
    phase_ = Phase::kEnded;
    queue_->attempts().Close(attempt_id_);
    queue_->Leave(&place_, committed);
    priority_.Release();
  }
  static Outcome Waiting(Duration pause) {
    return {.kind = Outcome::Kind::kWaiting, .pause = pause};
  }

  StatusOr<Outcome> Step();
  StatusOr<Outcome> TryCommit();
  StatusOr<Outcome> Retry();

  Db* const db_;
  const int attempts_max_;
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
  int attempts_ = 0;  // that have ended
  Time began_{};      // the attempt
  Duration patience_ = kPatienceMin;
  bool hold_ = false;  // a compaction has overtaken an attempt
};

StatusOr<Transaction::Outcome> RetryingTransaction::Commit(
    Duration timeout) try {
  const Time called = queue_->Now();
  while (true) {
    StatusOr<Outcome> outcome = Step();
    if (!outcome.ok()) End(Revision());
    if (!outcome.ok() || outcome->kind != Outcome::Kind::kWaiting) {
      return outcome;
    }
    const Duration waited = queue_->Now() - called;
    if (waited >= timeout) return outcome;
    queue_->Wait(&place_, std::min(outcome->pause, timeout - waited));
  }
} catch (const std::bad_alloc&) {
  End(Revision());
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
  if (!attempt_->outdated() && !attempt_->needs_commit()) {
    End(Revision());
    return Outcome{.revision = attempt_->revision(), .unchanged = true};
  }
  patience_ = std::clamp(2 * (queue_->Now() - began_), kPatienceMin,
                         Duration(kTurnMax));
  queue_->attempts().Close(attempt_id_);
  keys_ = attempt_->FootprintUnder(prefix_);
  queue_->Enter(&place_, keys_, patience_);
  phase_ = Phase::kCommitting;
  if (!attempt_->outdated()) return TryCommit();
  hold_ = true;
  return Retry();
}

StatusOr<Transaction::Outcome> RetryingTransaction::TryCommit() {
  const TurnQueue::Turn turn = queue_->Poll(&place_);
  // An earlier transaction may be waiting for this one: because this one has
  // priority, or because it runs inside that one's function.
  const bool may_wait =
      !priority_.held() &&
      (current_attempt == 0 ||
       !queue_->attempts().HasTurn(current_attempt & ~kOutsideBit));
  if (may_wait && turn.pause > Duration()) return Waiting(turn.pause);
  if (turn.stale) return Retry();
  if (may_wait) {
    const Duration pause = priority_.Yield(keys_);
    if (pause > Duration()) return Waiting(pause);
  }
  ASSIGN_OR_RETURN(const std::optional<WriteResult> committed,
                   CommitAttempt(db_, &*attempt_));
  if (committed.has_value()) {
    End(committed->revision);
    return Outcome{.revision = committed->revision,
                   .unchanged = committed->unchanged};
  }
  losses_.Add(began_);
  if (priority_.held() && losses_.PriorityIsUseless()) priority_.Release();
  return Retry();
}

StatusOr<Transaction::Outcome> RetryingTransaction::Retry() {
  phase_ = Phase::kRetrying;
  if (attempts_ >= attempts_max_) return TooManyConflicts(attempts_max_);
  queue_->Poll(&place_);  // keeps the place from expiring
  const bool starving = priority_.idle() && losses_.Starving(queue_->Now());
  if (starving) losses_.TookPriority();
  if (starving || !priority_.idle()) {
    const Duration pause = priority_.Acquire(keys_, patience_);
    if (pause > Duration()) return Waiting(pause);
  }
  Open();
  return Outcome{.kind = Outcome::Kind::kRetry};
}

}  // namespace

Attempt& AttemptOf(Transaction& txn) {
  return static_cast<RetryingTransaction&>(txn).current();
}

}  // namespace api

StatusOr<std::unique_ptr<Transaction>> Transaction::Begin(
    Db* db, const TransactionOptions& options) try {
  if (db == nullptr) return InvalidArgumentError("a transaction needs a Db");
  if (options.attempts_max < 1) {
    return InvalidArgumentError("a transaction needs at least one attempt");
  }
  return std::make_unique<api::RetryingTransaction>(db, options.attempts_max);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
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
  int64_t number = 0;
  if (now.has_value()) {
    const std::string_view text = (*now)->value;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc() || stop != end) {
      return FailedPreconditionError(Format(
          "cannot increment {}: its value is not a decimal integer of 64 bits",
          QuotedShort(key)));
    }
    ttl.reset();
  }
  if (__builtin_add_overflow(number, delta, &number)) {
    return OutOfRangeError(
        Format("cannot increment {}: the result does not fit into 64 bits",
               QuotedShort(key)));
  }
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
  ASSIGN_OR_RETURN(const auto txn, Transaction::Begin(db, options));
  while (true) {
    {
      const api::AttemptScope scope(txn->attempt());
      Status done = body(*txn);
      if (!done.ok() && !txn->outdated()) return done;
    }
    ASSIGN_OR_RETURN(const auto outcome, txn->Commit(Duration::max()));
    if (outcome.kind == Transaction::Outcome::Kind::kCommitted) {
      return outcome.revision;
    }
  }
}

}  // namespace strata
