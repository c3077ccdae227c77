#include "bindings/c/exit.h"

#include <openssl/crypto.h>
#include <pthread.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <future>
#include <new>
#include <utility>
#include <vector>

#include "base/loop/lazy_loop.h"
#include "base/mutex.h"

namespace strata::c {
namespace {

// Closing would wait forever if a signal handler calls exit() inside a call.
constexpr Duration kExitTimeMax = std::chrono::seconds(5);

struct Instance {
  explicit Instance(const std::shared_ptr<Replication>& plugin) : log(plugin) {}

  const std::weak_ptr<Replication> log;
  Mutex opening;  // held while the store opens
  std::weak_ptr<Store> store GUARDED_BY(opening);
};

class Instances {
 public:
  // Never destroyed, because other threads continue while the program exits.
  static Instances* Get() {
    static Instances* const instances = [] {
      auto* const created = new Instances;
      // A child has none of the parent's threads.
      pthread_atfork(nullptr, nullptr, [] { new (Get()) Instances; });
      // OpenSSL registers its handler here at the latest, so it runs later.
      OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CRYPTO_STRINGS, nullptr);
      std::atexit([] { Get()->OnExit(); });
      return created;
    }();
    return instances;
  }

  Status Add(std::shared_ptr<Instance> instance) {
    const MutexLock lock(&mutex_);
    if (exiting_) return UnavailableError("the program is exiting");
    std::erase_if(all_, [](const auto& each) { return each->log.expired(); });
    all_.push_back(std::move(instance));
    return Status::Ok();
  }

 private:
  void OnExit() {
    {
      const MutexLock lock(&mutex_);
      exiting_ = true;
      if (all_.empty()) return;
    }
    try {
      const auto done = std::make_shared<std::promise<void>>();
      const std::future<void> stopped = done->get_future();
      loop_ = NewLazyLoop("strata-exit");
      loop_->Post([this, done] {
        StopAll();
        done->set_value();
      });
      stopped.wait_for(kExitTimeMax);
    } catch (const std::exception&) {
      // Without memory or a thread, the program exits with the stores open.
    }
  }

  void StopAll() {
    MutexLock lock(&mutex_);
    const auto all = std::move(all_);
    lock.Unlock();
    for (const auto& instance : all) {
      if (const auto log = instance->log.lock()) log->Stop();
    }
    // Close returns when the plug-in's calls have.
    for (const auto& instance : all) {
      const MutexLock opened(&instance->opening);
      if (const auto store = instance->store.lock()) {
        store->Close().IgnoreError();
      }
    }
  }

  std::unique_ptr<Loop> loop_;  // set by the exiting thread
  Mutex mutex_;
  bool exiting_ GUARDED_BY(mutex_) = false;
  std::vector<std::shared_ptr<Instance>> all_ GUARDED_BY(mutex_);
};

}  // namespace

StatusOr<StorePtr> OpenUntilExit(
    const std::shared_ptr<Replication>& log,
    const std::function<StatusOr<StorePtr>()>& open_store) {
  const auto instance = std::make_shared<Instance>(log);
  const MutexLock lock(&instance->opening);
  RETURN_IF_ERROR(Instances::Get()->Add(instance));
  ASSIGN_OR_RETURN(StorePtr store, open_store());
  instance->store = store;
  return store;
}

}  // namespace strata::c
