#ifndef STRATA_EMBED_CALLBACKS_H_
#define STRATA_EMBED_CALLBACKS_H_

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "server/errors.h"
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
      call +
      " cannot be called from a callback of the same store, because it would "
      "wait for that callback; call it from another thread");
}

// A reply that may take arbitrarily long. Its caller waits outside the CallGate
// and gets Stopped if Close destroys the node, and the callback, before it.
template <typename T>
class LateReply {
 public:
  LateReply() = default;
  ~LateReply() { Set(errors::Stopped()); }
  LateReply(const LateReply&) = delete;
  LateReply& operator=(const LateReply&) = delete;

  // Returns the callback that sets `*future`.
  static std::function<void(StatusOr<T>)> To(std::future<StatusOr<T>>* future) {
    auto reply = std::make_shared<LateReply>();
    *future = reply->promise_.get_future();
    return [reply](StatusOr<T> result) { reply->Set(std::move(result)); };
  }

 private:
  void Set(StatusOr<T> result) {
    if (!std::exchange(set_, true)) promise_.set_value(std::move(result));
  }

  std::promise<StatusOr<T>> promise_;
  bool set_ = false;
};

}  // namespace strata::embed

#endif  // STRATA_EMBED_CALLBACKS_H_
