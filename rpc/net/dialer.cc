#include "rpc/net/dialer.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>
#include <vector>

#include "base/loop/detached.h"
#include "base/loop/timer_queue.h"
#include "base/mutex.h"
#include "rpc/net/tls_stream.h"

namespace strata {
namespace {

struct Address {
  sockaddr_storage bytes = {};
  socklen_t size = 0;
};

StatusOr<std::vector<Address>> LookUp(const std::string& host, uint16_t port) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_ADDRCONFIG | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (error != 0) {
    return UnavailableError("look up " + host + ": " + gai_strerror(error));
  }
  std::vector<Address> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    Address address;
    address.size = each->ai_addrlen;
    std::memcpy(&address.bytes, each->ai_addr, each->ai_addrlen);
    addresses.push_back(address);
  }
  freeaddrinfo(found);
  return addresses;
}

Address SocketAddress(const std::string& file) {
  Address address;
  sockaddr_un name = {};
  name.sun_family = AF_UNIX;
  file.copy(name.sun_path, sizeof(name.sun_path) - 1);
  address.size = sizeof(name);
  std::memcpy(&address.bytes, &name, sizeof(name));
  return address;
}

// An address needs no look-up, which would take a thread.
bool IsNumeric(const std::string& host, uint16_t port, Address* address) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) !=
      0) {
    return false;
  }
  address->size = found->ai_addrlen;
  std::memcpy(&address->bytes, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  return true;
}

// Where a thread that looks up a name leaves what it found. The one that asked
// may be gone by then, and its IoThread too.
struct Mailbox {
  Mutex mutex;
  IoThread* thread GUARDED_BY(mutex) = nullptr;  // null: nobody wants it
};

class DialerImpl : public Dialer {
 public:
  DialerImpl(IoThread* thread, const Endpoint& endpoint, TlsContext* tls,
             const DialOptions& options, Done done)
      : thread_(thread),
        endpoint_(endpoint),
        tls_(tls),
        options_(options),
        done_(std::move(done)),
        end_(thread->Now() + BoundedDelay(options.timeout)),
        deadline_(thread, [this] { TimedOut(); }) {}

  ~DialerImpl() override {
    *alive_ = false;
    if (mailbox_ != nullptr) {
      const MutexLock lock(&mailbox_->mutex);
      mailbox_->thread = nullptr;
    }
    if (stream_ != nullptr) stream_->Close();
  }

  void Begin() {
    deadline_.Set(options_.timeout);
    if (!endpoint_.socket.empty()) {
      addresses_ = {SocketAddress(endpoint_.socket)};
      return Soon([this] { TryNext(); });
    }
    Address address;
    if (IsNumeric(endpoint_.host, endpoint_.port, &address)) {
      addresses_ = {address};
      return Soon([this] { TryNext(); });
    }
    LookUpName();
  }

 private:
  // On the thread, unless this is gone by then.
  void Soon(std::function<void()> function) {
    thread_->Post([alive = alive_, function = std::move(function)] {
      if (*alive) function();
    });
  }

  // The system's look-up blocks, for many seconds if no server answers, and
  // cannot be called off.
  void LookUpName() {
    mailbox_ = std::make_shared<Mailbox>();
    {
      const MutexLock lock(&mailbox_->mutex);
      mailbox_->thread = thread_;
    }
    RunDetached([mailbox = mailbox_, alive = alive_, this,
                 host = endpoint_.host, port = endpoint_.port] {
      auto found = LookUp(host, port);
      const MutexLock lock(&mailbox->mutex);
      if (mailbox->thread == nullptr) return;
      mailbox->thread->Post([alive, this, found = std::move(found)] {
        if (*alive) Found(found);
      });
    });
  }

  void Found(const StatusOr<std::vector<Address>>& found) {
    if (!found.ok()) return Finish(found.status());
    addresses_ = *found;
    TryNext();
  }

  void TryNext() {
    if (next_ == addresses_.size()) return Finish(failure_);
    // One that does not answer leaves the others their share of the time.
    const auto left = static_cast<int64_t>(addresses_.size() - next_);
    deadline_.Set((end_ - thread_->Now()) / left);
    const Address& address = addresses_[next_++];
    const int fd =
        socket(address.bytes.ss_family,
               SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, /*protocol=*/0);
    if (fd < 0) return Failed(errno);
    SetOptions(fd);
    auto stream = NewPlainStream(thread_, fd);
    if (connect(fd, reinterpret_cast<const sockaddr*>(&address.bytes),
                address.size) != 0 &&
        errno != EINPROGRESS) {
      const int error = errno;
      stream->Close();
      return Failed(error);
    }
    plain_ = stream.get();
    stream_ = std::move(stream);
    stream_->AwaitWrite([this, fd] { Connected(fd); });
  }

  void SetOptions(int fd) const {
    if (!endpoint_.socket.empty()) return;
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    const auto user_timeout = static_cast<int>(std::clamp<int64_t>(
        options_.user_timeout / std::chrono::milliseconds(1), 0, INT32_MAX));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout,
               sizeof(user_timeout));
  }

  void Connected(int fd) {
    int error = 0;
    socklen_t size = sizeof(error);
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) {
      stream_->Close();
      stream_ = nullptr;
      return Failed(error);
    }
    if (!endpoint_.tls) return Finish(Status::Ok());
    next_ = addresses_.size();
    deadline_.Set(end_ - thread_->Now());
    Secure();
  }

  void Secure() {
    if (tls_ == nullptr) {
      return Finish(UnavailableError("tls: no authority is trusted here"));
    }
    const auto config = tls_->Current();
    if (!config.ok()) return Finish(config.status());
    const int fd = plain_->Release();
    auto secured = TlsStream::Client(thread_, fd, *config, endpoint_.host,
                                     {.http_1_1 = false, .h2 = true});
    TlsStream* const stream = secured.get();
    stream_ = std::move(secured);
    // What went wrong here would go wrong at the next address too.
    stream->Handshake([this](const Status& status) { Finish(status); });
  }

  void TimedOut() {
    if (stream_ != nullptr) stream_->Close();
    stream_ = nullptr;
    if (next_ < addresses_.size()) return Failed(ETIMEDOUT);
    Finish(Status(Code::kDeadlineExceeded, "connect: timed out"));
  }

  void Failed(int error) {
    failure_ = UnavailableError(std::string("connect: ") + strerror(error));
    TryNext();
  }

  void Finish(const Status& status) {
    deadline_.Clear();
    // It may destroy this.
    const Done done = std::move(done_);
    if (!status.ok()) return done(status);
    done(std::move(stream_));
  }

  IoThread* const thread_;
  const Endpoint endpoint_;
  TlsContext* const tls_;
  const DialOptions options_;
  Done done_;
  const Time end_;
  Deadline deadline_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::shared_ptr<Mailbox> mailbox_;
  std::vector<Address> addresses_;
  size_t next_ = 0;
  Status failure_ = UnavailableError("connect: no address");
  PlainStream* plain_ = nullptr;  // stream_, before TLS
  std::unique_ptr<ByteStream> stream_;
};

}  // namespace

std::unique_ptr<Dialer> Dialer::Start(IoThread* thread,
                                      const Endpoint& endpoint, TlsContext* tls,
                                      const DialOptions& options, Done done) {
  auto dialer = std::make_unique<DialerImpl>(thread, endpoint, tls, options,
                                             std::move(done));
  dialer->Begin();
  return dialer;
}

}  // namespace strata
