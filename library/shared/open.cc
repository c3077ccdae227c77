#include "library/embedded/open.h"

#include <atomic>
#include <utility>

#include "base/host/descriptors.h"
#include "base/host/threads.h"
#include "base/loop/timer_queue.h"
#include "library/db/guard/guarded_db.h"
#include "library/embedded/call_gate.h"
#include "library/embedded/callbacks.h"
#include "library/embedded/directory.h"
#include "library/embedded/open_shared.h"
#include "library/shared/shared_db.h"
#include "library/shared/state.h"
#include "node/above_store.h"

namespace strata::embed::shared {
namespace {

// Like api::Guard, but a forked child opens a Db of its own at its first call.
// It never touches its parent's, whose threads are gone. Thread-safe.
class GuardPerProcess {
 public:
  explicit GuardPerProcess(api::Guard::Options options)
      : options_(std::move(options)), process_(new Process(options_)) {}
  ~GuardPerProcess() {
    if (process_.load()->forks == ForkCount()) delete process_.load();
  }

  StatusOr<api::Guard*> Open() {
    Process* const process = Own();
    if (process->guard.domain() != nullptr) return &process->guard;
    // A callback may be what the holder of the mutex is waiting for.
    if (FaultDomain::IsInsideAny()) {
      if (!process->mutex.TryLock()) return WouldDeadlock("Open");
      process->mutex.Unlock();
    }
    const MutexLock lock(&process->mutex);
    if (closed_) return StoreClosedError();
    if (process->guard.domain() == nullptr) {
      RETURN_IF_ERROR(process->guard.Open());
    }
    return &process->guard;
  }

  template <typename Body>
  auto Run(api::CallKind kind, const Body& body)
      -> decltype(body(std::declval<Db&>())) {
    const StatusOr<api::Guard*> guard = Contain([this] { return Open(); });
    if (!guard.ok()) return Contain([&] { return guard.status(); });
    return (*guard)->Run(kind, body);
  }

  Status Close() {
    return Contain([this] {
      Process* const process = Own();
      const FaultDomain* const domain = process->guard.domain();
      if (domain != nullptr && domain->IsInside())
        return WouldDeadlock("Close");
      const MutexLock lock(&process->mutex);
      closed_ = true;
      if (process->guard.domain() == nullptr) return Status::Ok();
      return process->guard.Close();
    });
  }
  bool closed() const { return closed_; }

 private:
  struct Process {
    explicit Process(api::Guard::Options options) : guard(std::move(options)) {}

    const uint64_t forks = ForkCount();
    Mutex mutex;  // held while the guard is opened or closed
    api::Guard guard;
  };

  // Takes no lock, which a thread of the parent might have held.
  Process* Own() {
    Process* seen = process_;
    if (seen->forks == ForkCount()) return seen;
    api::Guard::Options again = options_;
    again.open = [join = options_.open](api::Guard::Opening opening) {
      opening.again = true;
      return join(opening);
    };
    auto own = std::make_unique<Process>(std::move(again));
    return process_.compare_exchange_strong(seen, own.get()) ? own.release()
                                                             : seen;
  }

  const api::Guard::Options options_;
  std::atomic<Process*> process_;  // owned, unless it is inherited
  std::atomic<bool> closed_ = false;
};

}  // namespace

StatusOr<std::unique_ptr<Db>> OpenShared(std::string directory,
                                         DbOptions options) {
  ASSIGN_OR_RETURN(const auto pinned, PinStore(&directory, &options));
  if (pinned == nullptr) {
    return InvalidArgumentError(
        "DbOptions::env must be the default with DbOptions::shared");
  }
  if (options.create_if_missing) {
    RETURN_IF_ERROR(node::CheckNotAboveStore(options.env, directory));
  }
  pinned->ShareWholeFileLocks();
  const auto join = [directory, options,
                     pinned](const api::Guard::Opening& opening) {
    return JoinSharedDb(directory, GuardedOptions(options, opening),
                        pinned.get());
  };
  auto db =
      std::make_unique<api::GuardedDb<Db, GuardPerProcess>>(api::Guard::Options{
          .open = join, .logger = options.logger, .after_close = [pinned] {
            pinned->Unpin();
          }});
  db->OfferLocalStore(/*gives_previews=*/options.durability.mode ==
                      DurabilityMode::kEachWrite);
  const Time deadline = MonotonicNow() + BoundedDelay(options.lock_timeout);
  for (;; SleepFor(kPollInterval)) {
    Status opened = db->guard()->Open().status();
    if (opened.ok()) return db;
    if (opened.code() != Code::kUnavailable || IsShortage(opened) ||
        MonotonicNow() >= deadline) {
      return opened;
    }
  }
}

}  // namespace strata::embed::shared
