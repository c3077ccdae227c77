#include "rpc/net/address.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <sstream>
#include <string_view>

#include "base/env.h"
#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/strings.h"

namespace strata::rpc {
namespace {

// To Go, "a.test" and "a.test." are one name in /etc/hosts; to libc they are
// two. Returns the spelling that the file has, else `host`.
std::string AsInHostsFile(const std::string& host) {
  const std::string name = Lower(host);
  const std::string other =
      name.ends_with('.') ? name.substr(0, name.size() - 1) : name + ".";
  const auto file = ReadFile(Env::Posix(), "/etc/hosts", 16 << 20);
  std::istringstream words(file.ok() ? Lower(*file) : "");
  for (std::string word; words >> word;) {
    if (word == name || word == other) return word;
    if (word.starts_with('#')) std::getline(words, word);
  }
  return host;
}

}  // namespace

StatusOr<SocketAddress> SocketAddress::OfUnixSocket(const std::string& path) {
  sockaddr_un name = {};
  if (path.empty() || path.size() >= sizeof(name.sun_path)) {
    return InvalidArgumentError("a socket path must be 1 to 107 bytes long");
  }
  name.sun_family = AF_UNIX;
  path.copy(name.sun_path, path.size());
  return Of(reinterpret_cast<const sockaddr*>(&name), sizeof(name));
}

SocketAddress SocketAddress::Of(const sockaddr* address, socklen_t size) {
  SocketAddress copy = {.size = size};
  std::memcpy(&copy.bytes, address, size);
  return copy;
}

std::string SocketAddress::Host() const {
  constexpr std::string_view kMapped = "::ffff:";
  std::array<char, NI_MAXHOST> text = {};
  getnameinfo(get(), size, text.data(), text.size(), nullptr, 0,
              NI_NUMERICHOST);
  const std::string host = text.data();
  const bool mapped = host.starts_with(kMapped) && host.find('.') != host.npos;
  return mapped ? host.substr(kMapped.size()) : host;
}

std::string SocketAddress::ToString() const {
  if (family() == AF_UNIX) return "@";
  // sockaddr_in6 has the port at the same offset.
  const auto port = reinterpret_cast<const sockaddr_in*>(&bytes)->sin_port;
  return JoinHostPort(Host(), std::to_string(ntohs(port)));
}

std::string JoinHostPort(const std::string& host, const std::string& port) {
  return (host.find(':') == host.npos ? host : "[" + host + "]") + ":" + port;
}

bool SplitHostPort(std::string_view text, std::string_view* host,
                   std::string_view* port) {
  *port = {};
  if (text.starts_with('[')) {
    const size_t close = text.find(']');
    if (close == std::string_view::npos) return false;
    *host = text.substr(1, close - 1);
    const std::string_view rest = text.substr(close + 1);
    if (rest.empty()) return true;
    *port = rest.substr(1);
    return rest.front() == ':' && !port->empty();
  }
  const size_t colon = text.find(':');
  // No colon, or an IPv6 address without a port.
  if (colon == std::string_view::npos || colon != text.rfind(':')) {
    *host = text;
    return true;
  }
  *host = text.substr(0, colon);
  *port = text.substr(colon + 1);
  return !port->empty();
}

StatusOr<std::vector<SocketAddress>> Resolve(const std::string& host,
                                             const std::string& port,
                                             bool numeric_only) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = numeric_only ? AI_NUMERICHOST : 0;
  std::string name = numeric_only ? host : AsInHostsFile(host);
  // A URL has the zone of an IPv6 address escaped: "fe80::1%25eth0".
  const size_t zone = name.find("%25");
  if (zone != name.npos && !name.ends_with("%25")) name.erase(zone + 1, 2);
  const StandardDescriptorGuard guard;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(
          name.c_str(), port.empty() ? "0" : port.c_str(), &hints, &found)) {
    return UnavailableError(Format("lookup {}: {}", host, gai_strerror(error)));
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    addresses.push_back(SocketAddress::Of(each->ai_addr, each->ai_addrlen));
  }
  freeaddrinfo(found);
  return addresses;
}

SocketAddress PreferIpv4(const std::vector<SocketAddress>& addresses) {
  const auto ipv4 =
      std::ranges::find(addresses, AF_INET, &SocketAddress::family);
  return ipv4 == addresses.end() ? addresses.front() : *ipv4;
}

void SetSocketOption(int fd, int level, int option, int value) {
  setsockopt(fd, level, option, &value, sizeof(value));
}

void SetConnectionOptions(int fd) {
  constexpr int kKeepAliveSeconds = 30;  // as in etcd
  SetSocketOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  SetSocketOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetSocketOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveSeconds);
  SetSocketOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepAliveSeconds);
}

}  // namespace strata::rpc
