#ifndef STRATA_EMBED_DB_PENDING_CALLS_H_
#define STRATA_EMBED_DB_PENDING_CALLS_H_

#include <memory>
#include <optional>
#include <unordered_set>
#include <utility>

#include "base/loop/timer_queue.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::embed {

// Blocks callers until a node replies, and lets them go early if the store
// closes or fails. Thread-safe.
class PendingCalls {
 public:
  // Calls `start` with a callback, and returns the Status or StatusOr that the
  // callback gets, or DeadlineExceeded. The callback may be called after this
  // has returned, so `start` must not lend it anything on the stack.
  template <typename Result, typename Start>
  Result Await(const Start& start, Duration timeout = Duration::max()) {
    const auto call = std::make_shared<TypedCall<Result>>();
    RETURN_IF_ERROR(Add(call.get()));
    start([call](Result result) { call->Set(std::move(result)); });
    Result result = call->Wait(timeout);
    const MutexLock lock(&mutex_);
    calls_.erase(call.get());
    return result;
  }

  // Makes every Await, now and later, return the first `error` given here.
  void Abort(const Status& error) {
    const MutexLock lock(&mutex_);
    if (aborted_.ok()) aborted_ = error;
    for (Call* const call : calls_) call->Fail(aborted_);
  }

 private:
  class Call {
   public:
    virtual ~Call() = default;
    virtual void Fail(const Status& error) = 0;
  };

  // The first result counts.
  template <typename Result>
  class TypedCall final : public Call {
   public:
    void Fail(const Status& error) override { Set(error); }
    void Set(Result result) {
      {
        const MutexLock lock(&mutex_);
        if (std::exchange(done_, true)) return;
        result_.emplace(std::move(result));
      }
      changed_.Notify();
    }
    Result Wait(Duration timeout) {
      const MutexLock lock(&mutex_);
      while (!done_) {
        if (timeout == Duration::max()) {
          changed_.Wait(&mutex_);
        } else if (!changed_.WaitFor(&mutex_, BoundedDelay(timeout))) {
          done_ = true;
        }
      }
      if (!result_.has_value()) return Status(Code::kDeadlineExceeded, "");
      return *std::move(result_);
    }

   private:
    Mutex mutex_;
    CondVar changed_;
    bool done_ GUARDED_BY(mutex_) = false;
    std::optional<Result> result_ GUARDED_BY(mutex_);
  };

  Status Add(Call* call) {
    const MutexLock lock(&mutex_);
    if (aborted_.ok()) calls_.insert(call);
    return aborted_;
  }

  Mutex mutex_;
  std::unordered_set<Call*> calls_ GUARDED_BY(mutex_);
  Status aborted_ GUARDED_BY(mutex_);
};

}  // namespace strata::embed

#endif  // STRATA_EMBED_DB_PENDING_CALLS_H_
