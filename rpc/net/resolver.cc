#include "rpc/net/resolver.h"

#include <boost/asio/io_context.hpp>
#include <map>
#include <memory>
#include <utility>

#include "base/loop/detached.h"
#include "base/mutex.h"

namespace strata {
namespace {

constexpr size_t kMaxLookupsInFlight = 128;  // of one IoThread

// The lookups of one IoThread. As a service, it ends with that thread's
// context, which a lookup may outlive because it cannot be canceled.
class Lookups : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  explicit Lookups(boost::asio::execution_context& context)
      : service(context) {}

  void Start(IoThread* thread, const std::string& host, const std::string& port,
             Resolved done) {
    const std::string name = JoinHostPort(host, port);
    if (!waiting_.contains(name) && waiting_.size() >= kMaxLookupsInFlight) {
      return thread->Post([host, done = std::move(done)] {
        done(UnavailableError("lookup " + host + ": too many in flight"));
      });
    }
    std::vector<Resolved>& waiting = waiting_[name];
    waiting.push_back(std::move(done));
    if (waiting.size() > 1) return;
    RunDetached([this, life = life_, thread, host, port, name] {
      auto found = Resolve(host, port);
      const MutexLock lock(&life->mutex);
      if (life->ended) return;
      thread->Post([this, name, found = std::move(found)] {
        const auto finished = waiting_.extract(name);
        for (const Resolved& each : finished.mapped()) each(found);
      });
    });
  }

 private:
  struct Life {
    Mutex mutex;
    bool ended GUARDED_BY(mutex) = false;
  };

  void shutdown() override {
    const MutexLock lock(&life_->mutex);
    life_->ended = true;
  }

  const std::shared_ptr<Life> life_ = std::make_shared<Life>();
  std::map<std::string, std::vector<Resolved>> waiting_;
};

}  // namespace

void ResolveLater(IoThread* thread, const std::string& host,
                  const std::string& port, Resolved done) {
  if (auto numeric = Resolve(host, port, /*numeric_only=*/true); numeric.ok()) {
    return thread->Post([numeric = std::move(numeric), done = std::move(done)] {
      done(numeric);
    });
  }
  boost::asio::execution_context& context = *thread->context();
  boost::asio::use_service<Lookups>(context).Start(thread, host, port,
                                                   std::move(done));
}

}  // namespace strata
