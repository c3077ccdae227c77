#pragma once

#include <sys/socket.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata::rpc {

// The address of a socket of any family. A value.
struct SocketAddress {
  sockaddr_storage bytes = {};
  socklen_t size = sizeof(bytes);

  // InvalidArgument if the path is empty or too long.
  static StatusOr<SocketAddress> OfUnixSocket(const std::string& path);
  static SocketAddress Of(const sockaddr* address, socklen_t size);

  int family() const { return bytes.ss_family; }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&bytes); }
  const sockaddr* get() const {
    return reinterpret_cast<const sockaddr*>(&bytes);
  }

  // "127.0.0.1" or "::1". An IPv4-mapped address is shown as IPv4.
  std::string Host() const;
  // "127.0.0.1:2379" or "[::1]:2379"; "@" for a unix socket.
  std::string ToString() const;
};

// Joins the two with a colon, and puts an IPv6 address in brackets.
std::string JoinHostPort(const std::string& host, const std::string& port);
// Splits "host:port", "[::1]:port", "::1" or "host". False if it is malformed.
bool SplitHostPort(std::string_view text, std::string_view* host,
                   std::string_view* port);

// The addresses of `host`, in the system's order of preference; at least one.
// Blocks, for many seconds if no DNS server responds, unless `numeric_only`,
// which refuses names.
StatusOr<std::vector<SocketAddress>> Resolve(const std::string& host,
                                             const std::string& port,
                                             bool numeric_only = false);

// The address that Go uses where it needs only one: the first of IPv4, if there
// is any. REQUIRES: `addresses` is not empty.
SocketAddress PreferIpv4(const std::vector<SocketAddress>& addresses);

// Errors are ignored: no option is essential, and unix sockets lack most.
void SetSocketOption(int fd, int level, int option, int value);
// Turns off Nagle's algorithm, and lets the kernel detect a vanished peer.
void SetConnectionOptions(int fd);

}  // namespace strata::rpc
