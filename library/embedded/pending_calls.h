#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <unordered_set>
#include <utility>

#include "base/host/fault_domain.h"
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
    const Registration registration{this, call.get()};
    FaultDomain::Critical([&] {
      start([call](Result result) { call->Set(std::move(result)); });
    });
    return call->Wait(timeout);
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

  struct Registration {
    ~Registration() {
      const MutexLock lock(&calls->mutex_);
      calls->calls_.erase(call);
    }
    PendingCalls* calls;
    Call* call;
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
        const Duration slice =
            std::clamp(timeout, Duration::zero(), FaultDomain::kPoll);
        if (changed_.WaitFor(&mutex_, slice)) continue;
        FaultDomain::CheckProgress();
        timeout -= slice;
        if (timeout <= Duration::zero()) done_ = true;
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
