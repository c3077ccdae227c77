#pragma once

#include <atomic>
#include <memory>
#include <string_view>
#include <utility>

#include "library/c/handles.h"
#include "library/c/keepers.h"
#include "library/c/log.h"
#include "strata/c.h"
#include "strata/db.h"

namespace strata::c {

// The object behind a strata_db. Its views, iterators and watches share it, so
// that they can be freed in any order. Thread-safe.
class Store : public Object {
 public:
  using Handle = strata_db;
  static constexpr std::string_view kType = "strata_db";

  explicit Store(std::unique_ptr<Db> db, bool shared = false)
      : db_(std::move(db)), shared_(shared) {}
  // `db` borrows from `parent`, and ends with it.
  Store(std::unique_ptr<Db> db, std::shared_ptr<Store> parent)
      : parent_(std::move(parent)),
        db_(std::move(db)),
        shared_(parent_->shared_) {}

  Db* db() const { return db_.get(); }
  std::shared_ptr<SessionKeeper> Keeper() {
    return parent_ != nullptr ? parent_->Keeper() : keepers_.Get();
  }
  Status Close() {
    closed_ = true;
    Status status = db_->Close();
    if (parent_ == nullptr) FlushLog();
    return status;
  }
  void OnFree() override { Close().IgnoreError(); }
  bool SurvivesFork() const override { return shared_; }

  // Runs `call` unless the store is closed. The embedded store, the client and
  // their watches each report Close differently; this returns STRATA_CLOSED.
  template <typename Call>
  Status WhileOpen(const Call& call) const {
    if (!closed()) {
      Status status = call();
      if (status.ok() || !closed()) return status;
    }
    return Status(Code{STRATA_CLOSED}, "the store is closed");
  }

 private:
  bool closed() const {
    return closed_ || (parent_ != nullptr && parent_->closed());
  }

  const std::shared_ptr<Store> parent_;  // shared, to be freed in any order
  const std::unique_ptr<Db> db_;
  const bool shared_;
  std::atomic<bool> closed_ = false;
  Keepers keepers_;
};

// An object that belongs to a store, and fails once that is closed.
class StoreUser : public Object {
 public:
  explicit StoreUser(std::shared_ptr<Store> store) : store_(std::move(store)) {}

  const std::shared_ptr<Store>& store() const { return store_; }
  template <typename Call>
  Status WhileOpen(const Call& call) const {
    return store_->WhileOpen(call);
  }

 private:
  const std::shared_ptr<Store> store_;
};

// Runs an exported function whose handle is a Store or a StoreUser. `body`
// takes a shared_ptr<T> and returns a Status.
template <typename T, typename Body>
const strata_error* With(const typename T::Handle* handle, const Body& body) {
  return Guard([&]() -> Status {
    ASSIGN_OR_RETURN(const std::shared_ptr<T> object, Find<T>(handle));
    return object->WhileOpen([&]() -> Status { return body(object); });
  });
}

// The same for a function with a required output. `body` returns its value, in
// a StatusOr.
template <typename T, typename Output, typename Body>
const strata_error* With(const typename T::Handle* handle, Output* output,
                         const Body& body) {
  if (output != nullptr) *output = Output();
  return With<T>(handle, [&](const std::shared_ptr<T>& object) -> Status {
    if (output == nullptr) return NullError("the output argument");
    ASSIGN_OR_RETURN(*output, body(object));
    return Status::Ok();
  });
}

using StorePtr = std::shared_ptr<Store>;

}  // namespace strata::c
