#include "plugins/postgres/exit.h"

#include <openssl/crypto.h>
#include <pthread.h>

#include <chrono>
#include <cstdlib>
#include <mutex>
#include <new>
#include <vector>

namespace strata::postgres {
namespace {

// A call never ends if a signal handler has called exit() inside it.
constexpr Duration kExitTimeMax = std::chrono::seconds(5);

class Plugins {
 public:
  // Never destroyed, because other threads continue while the program exits.
  static Plugins* Get() {
    static Plugins* const plugins = [] {
      auto* const created = new Plugins;
      // A child must not end its parent's sessions.
      pthread_atfork(nullptr, nullptr, [] { new (Get()) Plugins; });
      // OpenSSL registers its handler here at the latest, so it runs later.
      OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CRYPTO_STRINGS, nullptr);
      std::atexit([] { Get()->OnExit(); });
      return created;
    }();
    return plugins;
  }

  void Add(const std::shared_ptr<Disconnectable>& plugin) {
    const std::lock_guard lock(mutex_);
    if (exiting_) return plugin->Disconnect(Now());
    std::erase_if(all_, [](const auto& each) { return each.expired(); });
    all_.push_back(plugin);
  }

 private:
  void OnExit() {
    const Deadline deadline = DeadlineAfter(kExitTimeMax);
    const std::lock_guard lock(mutex_);
    exiting_ = true;
    for (const auto& each : all_) {
      if (const auto plugin = each.lock()) plugin->Disconnect(deadline);
    }
  }

  std::mutex mutex_;  // guards the rest
  bool exiting_ = false;
  std::vector<std::weak_ptr<Disconnectable>> all_;
};

}  // namespace

void DisconnectAtExit(const std::shared_ptr<Disconnectable>& plugin) {
  Plugins::Get()->Add(plugin);
}

}  // namespace strata::postgres
