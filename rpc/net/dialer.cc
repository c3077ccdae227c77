#include "rpc/net/dialer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/lifetime.h"
#include "base/loop/detached.h"
#include "base/mutex.h"
#include "rpc/net/address.h"
#include "rpc/net/tls_stream.h"

namespace strata::rpc {
namespace {

constexpr Duration kFallbackDelay = std::chrono::milliseconds(300);
constexpr size_t kMaxLookupsInFlight = 128;  // of one IoThread

using Resolved = std::function<void(StatusOr<std::vector<SocketAddress>>)>;

// The name lookups of one IoThread. Each runs on a thread of its own, so an
// unanswered name delays no other. Dials share a lookup in flight: a retry then
// gets the result of one that takes longer than a dial may. As a service, this
// ends with the thread's context, which a lookup may outlive.
class Lookups : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  explicit Lookups(boost::asio::execution_context& context)
      : service(context) {}

  // Calls `done` later, on `thread`.
  void Start(IoThread* thread, const std::string& host, const std::string& port,
             Resolved done) {
    if (auto numeric = Resolve(host, port, /*numeric_only=*/true);
        numeric.ok()) {
      return thread->Post([numeric, done = std::move(done)] { done(numeric); });
    }
    const std::string name = JoinHostPort(host, port);
    if (!waiting_.contains(name) && waiting_.size() >= kMaxLookupsInFlight) {
      return thread->Post([host, done = std::move(done)] {
        done(UnavailableError(
            Format("lookup {}: too many lookups in flight", host)));
      });
    }
    std::vector<Resolved>& waiting = waiting_[name];
    waiting.push_back(std::move(done));
    if (waiting.size() > 1) return;
    const auto finish = [this, thread, name](
                            const StatusOr<std::vector<SocketAddress>>& found) {
      thread->Post([this, name, found] {
        const auto finished = waiting_.extract(name);
        for (const Resolved& each : finished.mapped()) each(found);
      });
    };
    const Status started = TryRunDetached([life = life_, host, port, finish] {
      const auto found = Resolve(host, port);
      const MutexLock lock(&life->mutex);
      if (!life->ended) finish(found);
    });
    if (!started.ok())
      finish(
          UnavailableError(Format("lookup {}: {}", host, started.message())));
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

// The outcome of a non-blocking connect, as an errno. A socket that was given
// the very port it dials connects to itself: no process listens there.
int ConnectError(int fd) {
  int error = 0;
  socklen_t size = sizeof(error);
  getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) return error;
  SocketAddress local;
  SocketAddress remote;
  getsockname(fd, local.get(), &local.size);
  if (getpeername(fd, remote.get(), &remote.size) != 0) return errno;
  const bool self =
      local.family() != AF_UNIX && local.ToString() == remote.ToString();
  return self ? ECONNREFUSED : 0;
}

class SocketDialer : public Dialer {
 public:
  SocketDialer(IoThread* thread, Endpoint endpoint, TlsContext* tls,
               const DialOptions& options, Done done)
      : thread_(thread),
        endpoint_(std::move(endpoint)),
        tls_(tls),
        options_(options),
        done_(std::move(done)),
        deadline_(thread, [this] { TimedOut(); }),
        fallback_(thread, [this] { TryNext(); }) {}
  ~SocketDialer() override { lifetime_.End(); }

  void Begin() {
    deadline_.Set(options_.timeout);
    const Resolved found = lifetime_.Guard([this](auto addresses) {
      if (!addresses.ok()) return Finish(addresses.status());
      untried_ = std::move(*addresses);
      step_ = "connect";
      TryNext();
    });
    if (endpoint_.socket.empty()) {
      boost::asio::execution_context& context = *thread_->context();
      return boost::asio::use_service<Lookups>(context).Start(
          thread_, endpoint_.host, std::to_string(endpoint_.port), found);
    }
    thread_->Post(
        [found, file = SocketAddress::OfUnixSocket(endpoint_.socket)] {
          file.ok() ? found(std::vector{*file}) : found(file.status());
        });
  }

  bool refused() const override {
    return error_ == ECONNREFUSED || error_ == ENOENT;
  }

 private:
  void TryNext() {
    if (untried_.empty()) {
      if (!connecting_.empty()) return;
      return Finish(UnavailableError(Format("connect: {}", strerror(error_))));
    }
    auto next = std::ranges::find_if(
        untried_, [this](auto& each) { return each.family() != last_family_; });
    if (next == untried_.end()) next = untried_.begin();
    const SocketAddress address = *next;
    untried_.erase(next);
    last_family_ = address.family();
    Connect(address);
  }

  void Connect(const SocketAddress& address) {
    const int fd = NewDescriptor([&] {
      return socket(address.family(),
                    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    });
    if (fd < 0) return Failed(fd, errno);
    SetConnectionOptions(fd);
    SetSocketOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT,
                    static_cast<int>(std::clamp<int64_t>(
                        options_.user_timeout / std::chrono::milliseconds(1), 0,
                        INT32_MAX)));
    connecting_[fd] = NewPlainStream(thread_, fd);
    if (connect(fd, address.get(), address.size) != 0 && errno != EINPROGRESS) {
      return Failed(fd, errno);
    }
    connecting_[fd]->AwaitWrite([this, fd] { Connected(fd); });
    fallback_.Set(kFallbackDelay);
  }

  void Failed(int fd, int error) {
    connecting_.erase(fd);
    // A refusal is more informative than "no route" for the other IP version.
    if (!refused()) error_ = error;
    TryNext();
  }

  void Connected(int fd) {
    if (const int error = ConnectError(fd)) return Failed(fd, error);
    std::unique_ptr<PlainStream> plain = std::move(connecting_[fd]);
    connecting_.clear();
    fallback_.Clear();
    error_ = 0;
    if (!endpoint_.tls) return Finish(std::move(plain));
    if (tls_ == nullptr) {
      return Finish(UnavailableError("tls: no certificates are configured")
                        .WithReason(Reason::kTlsMismatch));
    }
    const auto config = tls_->CurrentForDialing();
    if (!config.ok()) return Finish(config.status());
    step_ = "TLS handshake";
    if (options_.handshake_timeout > Duration::zero()) {
      deadline_.Set(options_.handshake_timeout);
    }
    secured_ = TlsStream::Client(thread_, plain->Release(), *config,
                                 endpoint_.host, options_.protocols);
    secured_->Handshake([this](const Status& status) {
      status.ok() ? Finish(std::move(secured_)) : Finish(status);
    });
  }

  void TimedOut() {
    error_ = ETIMEDOUT;
    Finish(Status(Code::kDeadlineExceeded, Format("{}: timed out", step_)));
  }

  void Finish(StatusOr<std::unique_ptr<ByteStream>> result) {
    lifetime_.End();
    deadline_.Clear();
    fallback_.Clear();
    connecting_.clear();
    if (secured_ != nullptr) secured_->Close();
    std::exchange(done_, nullptr)(std::move(result));
  }

  IoThread* const thread_;
  const Endpoint endpoint_;
  TlsContext* const tls_;
  const DialOptions options_;
  Done done_;
  Deadline deadline_;
  Deadline fallback_;
  // The lookup may finish after this object has.
  Lifetime lifetime_;
  std::string step_ = Format("lookup {}", endpoint_.host);
  std::vector<SocketAddress> untried_;
  int last_family_ = AF_UNSPEC;
  std::map<int, std::unique_ptr<PlainStream>> connecting_;  // by descriptor
  int error_ = 0;
  std::unique_ptr<TlsStream> secured_;
};

}  // namespace

std::unique_ptr<Dialer> Dialer::Start(IoThread* thread,
                                      const Endpoint& endpoint, TlsContext* tls,
                                      const DialOptions& options, Done done) {
  auto dialer = std::make_unique<SocketDialer>(thread, endpoint, tls, options,
                                               std::move(done));
  dialer->Begin();
  return dialer;
}

}  // namespace strata::rpc
