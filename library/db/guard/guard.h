#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/mutex.h"
#include "library/db/guard/call.h"
#include "strata/db.h"

namespace strata::api {

// Opens and closes a Db inside a FaultDomain, and replaces both if a shortage
// makes the domain fail. Thread-safe; only Open throws.
class Guard {
 public:
  struct Opening {
    Logger* logger;  // the program's, until the domain is broken
    bool again;      // the Db replaces one that has failed
  };
  struct Options {
    // Runs on a thread of the new domain, and may outlive the Guard.
    std::function<StatusOr<std::unique_ptr<Db>>(const Opening&)> open;
    Logger* logger = nullptr;
    bool may_reopen = true;
    // Runs once, when the last Db is closed or abandoned.
    std::function<void()> after_close = nullptr;
  };

  explicit Guard(Options options);
  ~Guard();

  // Must succeed before any other call. May be repeated after an error.
  Status Open();

  // Returns body(db); see RunCall.
  template <typename Body>
  auto Run(CallKind kind, const Body& body)
      -> decltype(body(std::declval<Db&>())) {
    if (domain()->failed()) RETURN_IF_ERROR(Reopen());
    const Instance* const instance = current_;
    return RunCall(instance->domain.get(), kind,
                   [&] { return body(*instance->db); });
  }

  // Replaces the Db if it has failed.
  Status Reopen();
  Status Close();
  bool closed() const;

  // That of the current Db; null until Open has succeeded.
  FaultDomain* domain() const {
    const Instance* const instance = current_;
    return instance == nullptr ? nullptr : instance->domain.get();
  }

 private:
  struct Instance {
    ~Instance() { domain->UnshardReferences(); }

    const std::shared_ptr<FaultDomain> domain = std::make_shared<FaultDomain>();
    std::shared_ptr<const Options> options;
    std::unique_ptr<Logger> logger;
    std::unique_ptr<Db> db;
  };

  Status OpenInstance() REQUIRES(mutex_);
  Status CloseInstance() REQUIRES(mutex_);
  void DestroyInstance();
  // Releases its locks and ports. It is never destroyed: calls and threads may
  // still point to it.
  static void Abandon(const std::shared_ptr<Instance>& instance);

  const std::shared_ptr<const Options> options_;
  std::atomic<const Instance*> current_ = nullptr;
  std::atomic<bool> closed_ = false;

  Mutex mutex_;  // held while a Db is opened or closed
  // Shared, so that Abandon can add a reference that is never dropped.
  std::shared_ptr<Instance> instance_ GUARDED_BY(mutex_);
  Status close_status_ GUARDED_BY(mutex_);
};

// Db::Shrink, with `progress` outside the domain. If that throws, the shrink is
// canceled, and the exception is its error.
StatusOr<ShrinkProgress> GuardShrink(
    Db* db, std::function<bool(const ShrinkProgress&)> progress);

}  // namespace strata::api
