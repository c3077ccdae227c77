#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

struct ListenOptions {
  Env* env = nullptr;  // removes a dead server's unix socket file
  Logger* logger = Logger::Null();
  // A connection whose descriptor is at least this number is closed
  // immediately, since all lower descriptors are in use. 0: the process's limit
  // less kReservedDescriptors.
  int max_descriptor = 0;
  // Several processes may listen on the address; each connection goes to one.
  bool reuse_port = false;
};

// Descriptors reserved for files and other non-client uses, as in etcd.
inline constexpr int kReservedDescriptors = 150;

// A listening socket. Bound to an IoThread once it accepts.
class Listener {
 public:
  // Receives a connected, non-blocking socket and the peer's address.
  using Accepted = std::function<void(int fd, std::string peer)>;

  // Listens on "127.0.0.1:2379", "[::]:0" or "unix:/a/path". "0.0.0.0" and
  // "[::]" both accept IPv4 and IPv6, unless `only_ipv4` limits the first. The
  // file of a unix socket that no process listens on is replaced; it is removed
  // by the destructor.
  static StatusOr<std::unique_ptr<Listener>> Open(const std::string& address,
                                                  const ListenOptions& options,
                                                  bool only_ipv4 = false);
  // Must run on the IoThread if Accept was called.
  virtual ~Listener() = default;

  // On the thread; `accepted` is called there until the listener is destroyed.
  virtual void Accept(IoThread* thread, Accepted accepted) = 0;
  // While paused, connections wait in the kernel's backlog. On the thread.
  virtual void SetPaused(bool paused) = 0;
  // The bound port, useful when port 0 was requested; 0 for a unix socket.
  virtual int port() const = 0;
};

using Listeners = std::vector<std::unique_ptr<Listener>>;

// One listener for each address. "0.0.0.0" is limited to IPv4 if the list has
// an IPv6 address with the same port.
StatusOr<Listeners> OpenListeners(const std::vector<std::string>& addresses,
                                  const ListenOptions& options);

}  // namespace strata::rpc
