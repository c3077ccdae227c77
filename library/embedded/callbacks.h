#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/host/reply.h"
#include "node/common/errors.h"
#include "strata/db.h"

namespace strata::embed {

// Marks this thread as running a callback of the program for one store. A call
// from there must not wait for the work that is waiting for the callback.
class CallbackScope {
 public:
  explicit CallbackScope(const Db* db) : outer_(std::exchange(current_, db)) {}
  ~CallbackScope() { current_ = outer_; }
  CallbackScope(const CallbackScope&) = delete;
  CallbackScope& operator=(const CallbackScope&) = delete;

  static bool Inside(const Db* db) { return current_ == db; }

 private:
  static inline thread_local const Db* current_ = nullptr;
  const Db* const outer_;
};

inline Status WouldDeadlock(const std::string& call) {
  return FailedPreconditionError(
      Format("{} cannot be called from a callback of the same store, because "
             "it would wait for that callback; call it from another thread",
             call));
}

// A reply that may take arbitrarily long. Its caller waits outside the CallGate
// and gets Stopped if Close destroys the node, and the callback, before it.
template <typename T>
class LateReply {
 public:
  using Result = std::shared_ptr<Reply<StatusOr<T>>>;

  explicit LateReply(Result result) : result_(std::move(result)) {}
  ~LateReply() { Set(Contain(errors::Stopped)); }
  LateReply(const LateReply&) = delete;
  LateReply& operator=(const LateReply&) = delete;

  // Returns the callback that sets `result`.
  static std::function<void(StatusOr<T>)> To(Result result) {
    auto reply = std::make_shared<LateReply>(std::move(result));
    return [reply](StatusOr<T> value) { reply->Set(std::move(value)); };
  }

 private:
  void Set(StatusOr<T> value) {
    if (result_ != nullptr)
      std::exchange(result_, nullptr)->Set(std::move(value));
  }

  Result result_;  // null once it is set
};

}  // namespace strata::embed
