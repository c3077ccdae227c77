#include "rpc/net/listener.h"

#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <climits>
#include <cstring>
#include <utility>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/lifetime.h"
#include "rpc/net/address.h"
#include "rpc/net/rare_log.h"

namespace strata::rpc {
namespace {

constexpr std::string_view kUnix = "unix:";
// Connections accepted before other work on the thread gets a turn.
constexpr int kAcceptedAtOnce = 64;
// Pause after accept fails, as when no descriptor is left.
constexpr Duration kAcceptPause = std::chrono::milliseconds(100);
constexpr Duration kLogInterval = std::chrono::seconds(10);

// Owns a descriptor until Release().
class OwnedFd {
 public:
  explicit OwnedFd(int fd) : fd_(fd) {}
  OwnedFd(const OwnedFd&) = delete;
  OwnedFd& operator=(const OwnedFd&) = delete;
  ~OwnedFd() { CloseDescriptor(fd_); }
  int get() const { return fd_; }
  int Release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

StatusOr<SocketAddress> TcpAddress(const std::string& address, bool only_ipv4) {
  std::string_view host;
  std::string_view port;
  if (!SplitHostPort(address, &host, &port)) {
    return InvalidArgumentError("expected HOST:PORT");
  }
  ASSIGN_OR_RETURN(auto found, Resolve(host.empty() ? "::" : std::string(host),
                                       std::string(port)));
  // As in Go, either wildcard stands for both IP versions.
  const std::string first = PreferIpv4(found).Host();
  if (first == "::" || (first == "0.0.0.0" && !only_ipv4)) {
    const OwnedFd ipv6(NewDescriptor(
        [&] { return socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0); }));
    if (ipv6.get() < 0 && (errno == EMFILE || errno == ENFILE))
      return ErrnoError("socket", errno);
    ASSIGN_OR_RETURN(
        found, Resolve(ipv6.get() >= 0 ? "::" : "0.0.0.0", std::string(port)));
  }
  return PreferIpv4(found);
}

// Replaces the file of a socket that a dead server has left behind.
StatusOr<SocketAddress> UnixAddress(const std::string& path, Env* env) {
  ASSIGN_OR_RETURN(SocketAddress address, SocketAddress::OfUnixSocket(path));
  struct stat found = {};
  if (lstat(path.c_str(), &found) != 0 || !S_ISSOCK(found.st_mode)) {
    return address;
  }
  const OwnedFd probe(NewDescriptor(
      [&] { return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0); }));
  if (connect(probe.get(), address.get(), address.size) != 0 &&
      errno == ECONNREFUSED) {
    RETURN_IF_ERROR(env->Remove(path));
  }
  return address;
}

StatusOr<int> Bind(const SocketAddress& address, bool reuse_port) {
  OwnedFd fd(NewDescriptor([&] {
    return socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC,
                  0);
  }));
  if (fd.get() < 0) return UnavailableError(strerror(errno));
  SetSocketOption(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 0);
  SetSocketOption(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (reuse_port) SetSocketOption(fd.get(), SOL_SOCKET, SO_REUSEPORT, 1);
  if (bind(fd.get(), address.get(), address.size) != 0 ||
      listen(fd.get(), SOMAXCONN) != 0) {
    return UnavailableError(strerror(errno));
  }
  return fd.Release();
}

int MaxDescriptor(const ListenOptions& options) {
  if (options.max_descriptor > 0) return options.max_descriptor;
  rlimit limit = {};
  getrlimit(RLIMIT_NOFILE, &limit);
  const rlim_t open_max = std::min<rlim_t>(limit.rlim_cur, INT_MAX);
  return std::max(static_cast<int>(open_max) - kReservedDescriptors,
                  kReservedDescriptors);
}

class SocketListener : public Listener {
 public:
  SocketListener(int fd, std::string unix_path, const ListenOptions& options)
      : fd_(fd),
        unix_path_(std::move(unix_path)),
        options_(options),
        max_descriptor_(MaxDescriptor(options)) {}

  ~SocketListener() override {
    if (accepting_ != nullptr) {
      lifetime_.End();
      accepting_->release();
    }
    // Frees the port even if a new child process has not closed its copy yet.
    shutdown(fd_.get(), SHUT_RDWR);
    if (!unix_path_.empty()) {
      // Ignore a file that is already missing.
      options_.env->Remove(unix_path_).IgnoreError();
    }
  }

  void Accept(IoThread* thread, Accepted accepted) override {
    thread_ = thread;
    accepted_ = std::move(accepted);
    pause_ = std::make_unique<Deadline>(thread, [this] { Await(); });
    accepting_ = std::make_unique<boost::asio::posix::stream_descriptor>(
        *thread->context(), fd_.get());
    Await();
  }

  void SetPaused(bool paused) override {
    paused_ = paused;
    if (!paused && std::exchange(stopped_, false)) Await();
  }

  int port() const override {
    if (!unix_path_.empty()) return 0;
    sockaddr_in6 address = {};
    socklen_t size = sizeof address;
    getsockname(fd_.get(), reinterpret_cast<sockaddr*>(&address), &size);
    return ntohs(address.sin6_port);  // sockaddr_in has it at this offset too
  }

 private:
  void Await() {
    accepting_->async_wait(boost::asio::posix::stream_descriptor::wait_read,
                           [this, token = lifetime_.token()](
                               const boost::system::error_code& error) {
                             if (!error && token.alive()) AcceptSome();
                           });
  }

  void AcceptSome() {
    for (int i = 0; i < kAcceptedAtOnce && !paused_; ++i) {
      SocketAddress address;
      const int fd = NewDescriptor([&] {
        return accept4(fd_.get(), address.get(), &address.size,
                       SOCK_NONBLOCK | SOCK_CLOEXEC);
      });
      if (fd < 0) {
        if (errno == EAGAIN) break;
        // A client that gave up before being accepted is no reason to pause.
        if (errno == ECONNABORTED || errno == EINTR) continue;
        return PauseAfter(errno);
      }
      if (fd >= max_descriptor_) {
        CloseDescriptor(fd);
        LogRefused();
        continue;
      }
      SetConnectionOptions(fd);
      accepted_(fd, address.ToString());
    }
    stopped_ = paused_;
    if (!stopped_) Await();
  }

  void PauseAfter(int error) {
    options_.logger->Warn("cannot accept connections",
                          {{"error", ErrnoError("accept", error)}});
    pause_->Set(kAcceptPause);
  }

  void LogRefused() {
    uint64_t more = 0;
    if (!refused_.Due(thread_->Now(), &more)) return;
    options_.logger->Warn(
        "too many connections; rejecting new ones. Raise the open file limit "
        "(ulimit -n) to accept more",
        {{"max-descriptor", max_descriptor_}, {"refused-before", more}});
  }

  const OwnedFd fd_;
  const std::string unix_path_;
  const ListenOptions options_;
  const int max_descriptor_;
  IoThread* thread_ = nullptr;
  Accepted accepted_;
  std::unique_ptr<Deadline> pause_;
  std::unique_ptr<boost::asio::posix::stream_descriptor> accepting_;
  Lifetime lifetime_;
  bool paused_ = false;
  bool stopped_ = false;  // by SetPaused: no wait is pending
  RareLog refused_{kLogInterval};
};

}  // namespace

StatusOr<std::unique_ptr<Listener>> Listener::Open(const std::string& address,
                                                   const ListenOptions& options,
                                                   bool only_ipv4) {
  const bool on_unix = address.starts_with(kUnix);
  const std::string path = on_unix ? address.substr(kUnix.size()) : "";
  const StatusOr<SocketAddress> parsed =
      on_unix ? UnixAddress(path, options.env) : TcpAddress(address, only_ipv4);
  const StatusOr<int> fd =
      parsed.ok() ? Bind(*parsed, options.reuse_port) : parsed.status();
  if (!fd.ok()) {
    return UnavailableError(
        Format("cannot listen on {}: {}", address, fd.status().message()));
  }
  return std::make_unique<SocketListener>(*fd, path, options);
}

StatusOr<Listeners> OpenListeners(const std::vector<std::string>& addresses,
                                  const ListenOptions& options) {
  Listeners listeners;
  for (const std::string& address : addresses) {
    const std::string port = address.substr(address.rfind(':') + 1);
    const bool only_ipv4 = std::ranges::any_of(
        addresses, [&](auto& other) { return other.ends_with("]:" + port); });
    ASSIGN_OR_RETURN(listeners.emplace_back(),
                     Listener::Open(address, options, only_ipv4));
  }
  return listeners;
}

}  // namespace strata::rpc
