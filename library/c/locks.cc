// The exported functions for locks and elections.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "library/c/poller.h"
#include "library/c/requests.h"
#include "library/c/results.h"
#include "library/c/store.h"
#include "strata/election.h"
#include "strata/lock.h"

namespace strata::c {
namespace {

// One request for a lock, or one candidacy, with a session of its own. The
// caller can stop waiting and resume without losing its place. Thread-safe.
class Contender : public StoreUser {
 public:
  using Handle = strata_lock;
  static constexpr std::string_view kType = "strata_lock";

  using StoreUser::StoreUser;
  ~Contender() override {
    if (session_ != nullptr) Release().IgnoreError();
  }

  // With a `value`, it is a candidacy. Call it once, before anything else.
  Status Enter(std::string_view name, std::optional<std::string_view> value,
               int64_t ttl_seconds);

  // Returns the token, or 0 after `timeout`.
  StatusOr<int64_t> Wait(Duration timeout);
  void NotifyWhenReady(std::function<void()> on_ready) {
    const MutexLock lock(&mutex_);
    if (token_.has_value() || released_) return on_ready();
    on_ready_ = std::move(on_ready);
  }

  // 0 unless it has been granted.
  int64_t token() {
    const MutexLock lock(&mutex_);
    return token_.has_value() && token_->ok() ? **token_ : 0;
  }
  bool held() {
    return token() != 0 &&
           (lock_ != nullptr ? lock_->held() : election_->leads());
  }
  const std::string& key() const {
    return lock_ != nullptr ? lock_->key() : election_->key();
  }

  Status Proclaim(std::string_view value) {
    if (election_ == nullptr || !held()) {
      return FailedPreconditionError("only the leader can proclaim a value");
    }
    const MutexLock lock(&proclaiming_);
    return election_->Proclaim(value);
  }
  // Revoking the lease deletes the key.
  Status Release() {
    if (released_.exchange(true)) return Status::Ok();
    {
      const MutexLock lock(&mutex_);
      EndWaits();
    }
    return session_->Close();
  }
  void OnFree() override { Release().IgnoreError(); }

 private:
  void EndWaits() REQUIRES(mutex_);
  void Finish(const Status& status);

  std::atomic<bool> released_ = false;
  Mutex proclaiming_;
  Mutex mutex_;
  CondVar finished_;
  std::optional<StatusOr<int64_t>> token_ GUARDED_BY(mutex_);
  std::function<void()> on_ready_ GUARDED_BY(mutex_);

  // Constant after Enter. Each is destroyed before those that it uses.
  std::string name_;
  std::shared_ptr<SessionKeeper> keeper_;  // shared with other locks
  std::unique_ptr<Session> session_;
  std::unique_ptr<NamedLock> lock_;  // one of these two
  std::unique_ptr<Election> election_;
};

using ContenderPtr = std::shared_ptr<Contender>;

Status Contender::Enter(std::string_view name,
                        std::optional<std::string_view> value,
                        int64_t ttl_seconds) {
  name_ = name;
  keeper_ = store()->Keeper();
  ASSIGN_OR_RETURN(session_, Session::Open(store()->db(), keeper_.get(),
                                           {.ttl_seconds = ttl_seconds}));
  // The destructor closes the session, which waits for this.
  const auto finish = [this](const Status& status) { Finish(status); };
  if (value.has_value()) {
    election_ = std::make_unique<Election>(*session_, name);
    return election_->BeginCampaign(*value, finish);
  }
  lock_ = std::make_unique<NamedLock>(*session_, name);
  return lock_->BeginLock(finish);
}

void Contender::Finish(const Status& status) {
  const MutexLock lock(&mutex_);
  if (status.ok()) {
    token_.emplace(
        (lock_ != nullptr ? lock_->revision() : election_->revision()).value());
  } else {
    token_.emplace(status);
  }
  EndWaits();
}

void Contender::EndWaits() {
  finished_.NotifyAll();
  if (on_ready_ != nullptr) std::exchange(on_ready_, {})();
}

StatusOr<int64_t> Contender::Wait(Duration timeout) {
  const Time called = keeper_->loop()->Now();
  const MutexLock lock(&mutex_);
  while (!token_.has_value() && !released_) {
    const Duration left = timeout - (keeper_->loop()->Now() - called);
    if (left <= Duration()) return 0;
    finished_.WaitFor(&mutex_, std::min<Duration>(left, std::chrono::hours(1)));
  }
  if (released_) return Status(Code::kCanceled, "the lock has been released");
  if (token_->ok()) return *token_;
  return token_->status().WithContext(
      (lock_ != nullptr ? "lock " : "election ") + name_);
}

StatusOr<std::string_view> ToLockName(strata_bytes name) {
  if (name.size == 0) return InvalidArgumentError("name must not be empty");
  return ToView(name, "name");
}

const strata_error* NewContender(strata_db* db, strata_bytes name,
                                 const strata_bytes* value, int64_t ttl_seconds,
                                 strata_lock** lock) {
  return With<Store>(
      db, lock, [&](const StorePtr& store) -> StatusOr<strata_lock*> {
        ASSIGN_OR_RETURN(const std::string_view queue, ToLockName(name));
        std::optional<std::string_view> text;
        if (value != nullptr) {
          ASSIGN_OR_RETURN(text, ToView(*value, "value"));
        }
        const auto contender = std::make_shared<Contender>(store);
        RETURN_IF_ERROR(contender->Enter(queue, text, ttl_seconds));
        return static_cast<strata_lock*>(RegisterHandle(contender));
      });
}

}  // namespace

extern "C" {

const strata_error* strata_lock_new(strata_db* db, strata_bytes name,
                                    int64_t ttl_seconds, strata_lock** lock) {
  return NewContender(db, name, nullptr, ttl_seconds, lock);
}

const strata_error* strata_campaign(strata_db* db, strata_bytes name,
                                    strata_bytes value, int64_t ttl_seconds,
                                    strata_lock** lock) {
  return NewContender(db, name, &value, ttl_seconds, lock);
}

const strata_error* strata_lock_wait(strata_lock* lock, int64_t timeout_ms,
                                     int64_t* token) {
  return With<Contender>(lock, token, [&](const ContenderPtr& contender) {
    return contender->Wait(ToTimeout(timeout_ms));
  });
}

const strata_error* strata_poller_arm_lock(strata_poller* poller,
                                           strata_lock* lock, uint64_t tag) {
  return With<Contender>(lock, [&](const ContenderPtr& contender) -> Status {
    ASSIGN_OR_RETURN(const auto queue, Find<Poller>(poller));
    contender->NotifyWhenReady(queue->Reporter(tag));
    return Status::Ok();
  });
}

const strata_error* strata_lock_held(strata_lock* lock, int* held) {
  return With<Contender>(lock, held, [](const ContenderPtr& contender) {
    return StatusOr<int>(contender->held() ? 1 : 0);
  });
}

const strata_error* strata_lock_fence(strata_lock* lock,
                                      strata_compare* compare) {
  return With<Contender>(
      lock, compare,
      [](const ContenderPtr& contender) -> StatusOr<strata_compare> {
        strata_compare fence = {};
        fence.key = {contender->key().data(), contender->key().size()};
        fence.field = STRATA_CREATE_REVISION;
        fence.number = contender->token();
        if (fence.number != 0) return fence;
        return FailedPreconditionError("the lock has not been granted");
      });
}

const strata_error* strata_lock_release(strata_lock* lock) {
  return With<Contender>(
      lock, [](const ContenderPtr& contender) { return contender->Release(); });
}

const strata_error* strata_proclaim(strata_lock* lock, strata_bytes value) {
  return With<Contender>(lock, [&](const ContenderPtr& contender) -> Status {
    ASSIGN_OR_RETURN(const std::string_view text, ToView(value, "value"));
    return contender->Proclaim(text);
  });
}

const strata_error* strata_leader(strata_db* db, strata_bytes name,
                                  const strata_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> ResultOr {
    ASSIGN_OR_RETURN(const std::string_view queue, ToLockName(name));
    ASSIGN_OR_RETURN(const std::optional<Leader> leader,
                     GetLeader(store->db(), queue));
    std::optional<Record> record;
    if (leader.has_value()) {
      record = Record::Copy({.key = leader->key,
                             .create_revision = leader->created,
                             .mod_revision = leader->revision,
                             .value = leader->value});
    }
    return PublishRecord(record);
  });
}

}  // extern "C"
}  // namespace strata::c
