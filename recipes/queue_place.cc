#include "recipes/queue_place.h"

#include <functional>
#include <utility>

#include "recipes/place_monitor.h"

namespace strata {

// A call whose response may arrive after its caller stopped waiting. Until
// then, it is accessed only inside the core's Update and Await.
struct QueuePlace::Call {
  std::optional<StatusOr<TxnResult>> result = std::nullopt;
  std::function<void()> then = nullptr;  // runs after the response
};

// Deletes a key, retrying as long as necessary. Outlives the QueuePlace, and
// releases its name within the session when it is done.
class QueuePlace::Removal : public std::enable_shared_from_this<Removal> {
 public:
  explicit Removal(const QueuePlace& place)
      : core_(place.core_),
        prefix_(place.queue_.prefix()),
        key_(place.key_),
        created_(place.created_) {}

  // The compare keeps a delayed call from deleting a later key.
  void Step() {
    strata::Txn txn;
    if (created_ == Revision()) {
      txn.Then(Get(key_));  // was it put?
    } else {
      txn.If(CreateRevision(key_) == created_).Then(Delete(key_));
    }
    core_->Txn(txn.request(), Duration(),
               [self = shared_from_this()](const StatusOr<TxnResult>& result) {
                 self->Answered(result);
               });
  }
  Status Await(const SessionCore::Waiter& waiter) {
    RETURN_IF_ERROR(
        core_->Await(waiter, [this] { return outcome_.has_value(); }));
    return *outcome_;
  }

 private:
  void Answered(const StatusOr<TxnResult>& result) {
    const bool again = IsOutage(result.status()) ||
                       result.status().code() == Code::kResourceExhausted;
    if (again && !core_->lost()) {
      return core_->TryLater([self = shared_from_this()] { self->Step(); });
    }
    if (!result.ok()) return End(result.status());
    const auto answer = Decode(*result);
    if (!answer.ok()) return End(answer.status());
    const std::optional<Record> found = answer->record(0);
    if (created_ != Revision() || !found.has_value()) return End(Status::Ok());
    created_ = (*found)->create_revision;
    Step();
  }
  void End(const Status& outcome) {
    core_->Free(prefix_);  // before waiters are notified
    core_->Update([&] { outcome_ = outcome; });
  }

  const std::shared_ptr<SessionCore> core_;
  const std::string prefix_;
  const std::string key_;
  Revision created_;               // used by one step at a time
  std::optional<Status> outcome_;  // set in Update, and awaited by Await
};

QueuePlace::QueuePlace(const Session& session, std::string_view name)
    : core_(session.core()),
      queue_(name),
      key_(queue_.KeyOf(session.lease())) {}

QueuePlace::~QueuePlace() {
  if (entered_) TakeBack();
}

StatusOr<TxnAnswer> QueuePlace::CommitOnce(const Txn& txn) {
  call_ = std::make_shared<Call>();
  core_->Txn(txn.request(), core_->Remaining(waiter_),
             [core = core_, call = call_](StatusOr<TxnResult> result) {
               std::function<void()> then;
               core->Update([&] {
                 call->result = std::move(result);
                 then.swap(call->then);
               });
               if (then != nullptr) then();
             });
  RETURN_IF_ERROR(
      core_->Await(waiter_, [this] { return call_->result.has_value(); }));
  const StatusOr<TxnResult> result = *std::move(call_->result);
  call_ = nullptr;
  if (result.ok()) return Decode(*result);
  if (result.status().code() != Code::kNotFound) return result.status();
  core_->LeaseIsGone();
  return SessionCore::Lost();
}

StatusOr<TxnAnswer> QueuePlace::Commit(const Txn& txn) {
  StatusOr<TxnAnswer> answer = CommitOnce(txn);
  while (IsOutage(answer.status())) {
    RETURN_IF_ERROR(core_->Pause(waiter_));
    answer = CommitOnce(txn);
  }
  return answer;
}

bool QueuePlace::held() const {
  return monitor_ != nullptr && monitor_->holds() && !core_->lost();
}

bool QueuePlace::granted() const { return entered_ && monitor_->was_first(); }

Status QueuePlace::CheckNotEntered() {
  if (entered_ && monitor_->ended()) TakeBack();
  return entered_ ? FailedPreconditionError("already held") : Status::Ok();
}

PlaceMonitor* QueuePlace::Entered() {
  monitor_ = std::make_shared<PlaceMonitor>(core_, queue_, created_);
  entered_ = true;
  return monitor_.get();
}

StatusOr<std::optional<Record>> QueuePlace::Enter(std::string_view value) {
  const Action first = Get(queue_.Oldest());
  ASSIGN_OR_RETURN(const TxnAnswer answer,
                   Commit(Txn()
                              .If(CreateRevision(key_) == Revision())
                              .Then(Put(key_, value, core_->lease()), first)
                              .Else(Get(key_), first)));
  created_ = answer.revision;
  if (!answer.succeeded) {
    // The key is from a call that was applied although it seemed to fail, or
    // from an earlier session with this lease.
    const std::optional<Record> own = answer.record(0);
    created_ = (*own)->create_revision;
    if ((*own)->value != value) RETURN_IF_ERROR(Rewrite(value));
  }
  std::optional<Record> oldest = answer.record(1);
  if (!oldest.has_value()) return KeyIsGone();
  if ((*oldest)->create_revision == created_) oldest.reset();
  return oldest;
}

Status QueuePlace::AwaitTurn() {
  while (true) {
    ASSIGN_OR_RETURN(
        const TxnAnswer answer,
        Commit(Txn().Then(Get(key_),
                          Get(KeysOnly(queue_.Predecessor(created_))))));
    const std::optional<Record> own = answer.record(0);
    if (!own || (*own)->create_revision != created_) return KeyIsGone();
    const std::optional<Record> before = answer.record(1);
    if (!before) return Status::Ok();
    Status changed =
        core_->AwaitChange(&waiter_, (*before)->key, answer.revision);
    if (changed.ok()) continue;
    if (!IsOutage(changed)) return changed;
    RETURN_IF_ERROR(core_->Pause(waiter_));
  }
}

Status QueuePlace::Take(std::string_view value, Duration timeout) {
  RETURN_IF_ERROR(CheckNotEntered());
  waiter_.deadline = core_->Deadline(timeout);
  RETURN_IF_ERROR(core_->Reserve(waiter_, queue_.prefix()));
  const StatusOr<std::optional<Record>> holder = Enter(value);
  Status taken = holder.status();
  if (holder.ok() && holder->has_value()) taken = AwaitTurn();
  if (taken.ok() && core_->lost()) taken = SessionCore::Lost();
  taken.ok() ? Entered()->StartAsHolder() : TakeBack();
  return taken;
}

Status QueuePlace::BeginTake(std::string_view value,
                             std::function<void(const Status&)> done) {
  if (done == nullptr) return InvalidArgumentError("it needs a function");
  RETURN_IF_ERROR(CheckNotEntered());
  ASSIGN_OR_RETURN(const bool reserved, TryReserve(kForever));
  if (!reserved) {
    return FailedPreconditionError(
        "its session already has a lock with this name; use another session");
  }
  const StatusOr<std::optional<Record>> holder = Enter(value);
  Status joined = holder.status();
  if (holder.ok() && holder->has_value()) joined = CheckIsContender(***holder);
  if (!joined.ok()) {
    TakeBack();
  } else if (holder->has_value()) {
    Entered()->StartAsWaiter(std::move(done));
  } else {
    Entered()->StartAsHolder();
    done(Status::Ok());
  }
  return joined;
}

StatusOr<bool> QueuePlace::TryReserve(Duration timeout) {
  waiter_.deadline = core_->Deadline(timeout);
  // Wait for a pending removal, so that our own key does not count as a holder.
  if (removal_ != nullptr) RETURN_IF_ERROR(removal_->Await(waiter_));
  waiter_.deadline = Time();
  const Status reserved = core_->Reserve(waiter_, queue_.prefix());
  if (reserved.code() == Code::kDeadlineExceeded) return false;
  RETURN_IF_ERROR(reserved);
  waiter_.deadline = core_->Deadline(timeout);
  return true;
}

StatusOr<bool> QueuePlace::TryTake(std::string_view value, Duration timeout) {
  RETURN_IF_ERROR(CheckNotEntered());
  ASSIGN_OR_RETURN(const bool reserved, TryReserve(timeout));
  if (!reserved) return false;
  // Put the key only if the queue is empty: a transient key would disturb
  // waiters.
  const auto answer = Commit(
      Txn()
          .If(CreateRevision(KeysWithPrefix(queue_.prefix())) == Revision())
          .Then(Put(key_, value, core_->lease()))
          .Else(Get(KeysOnly(queue_.Oldest())), Get(key_)));
  if (answer.ok()) {
    const std::optional<Record> first = answer->record(0);
    const std::optional<Record> own = answer->record(1);
    if (answer->succeeded) created_ = answer->revision;
    if (own) created_ = (*own)->create_revision;
    if (answer->succeeded || (first && (*first)->key == key_)) {
      Entered()->StartAsHolder();
      return true;
    }
    if (!own) {
      core_->Free(queue_.prefix());
      return false;
    }
  }
  TakeBack();
  if (!answer.ok()) return answer.status();
  return false;
}

Status QueuePlace::Rewrite(std::string_view value) {
  ASSIGN_OR_RETURN(const TxnAnswer answer,
                   Commit(Txn()
                              .If(CreateRevision(key_) == created_)
                              .Then(Put(key_, value, core_->lease()))));
  return answer.succeeded ? Status::Ok() : KeyIsGone();
}

Status QueuePlace::Write(std::string_view value, Duration timeout) {
  if (!granted()) return FailedPreconditionError("not held");
  waiter_.deadline = core_->Deadline(timeout);
  Status written = Rewrite(value);
  if (written == KeyIsGone()) TakeBack();  // also releases the name
  return written;
}

Status QueuePlace::Leave(Duration timeout) {
  if (entered_) TakeBack();
  if (removal_ == nullptr) return Status::Ok();
  // Stop cancels only waits for other holders, not this one.
  return removal_->Await({.deadline = core_->Deadline(timeout)});
}

void QueuePlace::TakeBack() {
  removal_ = std::make_shared<Removal>(*this);
  created_ = Revision();
  if (std::exchange(entered_, false)) monitor_->Stop();
  bool now = true;
  core_->Update([&] {
    if (call_ == nullptr || call_->result.has_value()) return;
    // Wait for the call, or the key could be put after the removal looked for
    // it.
    call_->then = [removal = removal_] { removal->Step(); };
    now = false;
  });
  call_ = nullptr;
  if (now) removal_->Step();
}

Compare QueuePlace::Owned() const {
  return {.range = {key_, {}},
          .result = CompareResult::kEqual,
          .target = CompareTarget::kCreate,
          // No key has revision -1, so the compare fails if the key is not
          // held.
          .number = granted() ? created_.value() : -1};
}

}  // namespace strata
