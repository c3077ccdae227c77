#include "rpc/net/endpoint.h"

#include <sys/un.h>

#include <charconv>

namespace strata {
namespace {

constexpr uint16_t kDefaultPort = 2379;
// What the system takes as a unix socket's name.
constexpr size_t kMaxSocketName = sizeof(sockaddr_un::sun_path) - 1;
constexpr size_t kMaxHostName = 253;

Status Wrong(std::string_view text, const std::string& why) {
  return InvalidArgumentError("endpoint \"" + std::string(text) + "\": " + why);
}

std::string_view Trimmed(std::string_view text) {
  const size_t begin = text.find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(" \t\r\n") - begin + 1);
}

bool EqualsIgnoringCase(std::string_view text, std::string_view lower) {
  if (text.size() != lower.size()) return false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if ((c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) != lower[i]) return false;
  }
  return true;
}

// Takes "host:port", "[::1]:port", "::1", "host" apart. False if it is none.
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
  // None, or an address of IPv6 without a port.
  if (colon == std::string_view::npos || colon != text.rfind(':')) {
    *host = text;
    return true;
  }
  *host = text.substr(0, colon);
  *port = text.substr(colon + 1);
  return !port->empty();
}

StatusOr<Endpoint> ParseSocket(std::string_view text, bool tls,
                               std::string_view file) {
  if (file.empty()) return Wrong(text, "names no socket");
  if (file.size() > kMaxSocketName) {
    return Wrong(text, "the name of a socket has at most " +
                           std::to_string(kMaxSocketName) + " bytes");
  }
  return Endpoint{.name = std::string(text),
                  .tls = tls,
                  // What looks like a port belongs to the file's name, but not
                  // to the host in its certificate.
                  .host = std::string(file.substr(0, file.rfind(':'))),
                  .socket = std::string(file),
                  .authority = "localhost"};
}

}  // namespace

StatusOr<Endpoint> ParseEndpoint(std::string_view text, bool tls) {
  text = Trimmed(text);
  std::string_view rest = text;
  if (const size_t end = text.find("://"); end != std::string_view::npos) {
    const std::string_view scheme = text.substr(0, end);
    rest = text.substr(end + 3);
    if (EqualsIgnoringCase(scheme, "unix")) return ParseSocket(text, tls, rest);
    if (EqualsIgnoringCase(scheme, "unixs")) {
      return ParseSocket(text, /*tls=*/true, rest);
    }
    tls = EqualsIgnoringCase(scheme, "https");
    if (!tls && !EqualsIgnoringCase(scheme, "http")) {
      return Wrong(text, "the scheme is one of http, https, unix, unixs");
    }
  } else if (text.starts_with("unix:")) {
    return ParseSocket(text, tls, text.substr(5));
  }
  while (rest.ends_with('/')) rest.remove_suffix(1);
  if (rest.find_first_of("/ \t@?#,") != std::string_view::npos) {
    return Wrong(text, "is no HOST:PORT");
  }
  std::string_view host;
  std::string_view port;
  if (!SplitHostPort(rest, &host, &port) || host.empty() ||
      host.size() > kMaxHostName) {
    return Wrong(text, "is no HOST:PORT");
  }
  Endpoint endpoint{.name = std::string(text),
                    .tls = tls,
                    .host = std::string(host),
                    .port = kDefaultPort};
  if (!port.empty()) {
    const char* const end = port.data() + port.size();
    const auto [parsed, error] =
        std::from_chars(port.data(), end, endpoint.port);
    if (error != std::errc() || parsed != end || endpoint.port == 0) {
      return Wrong(text, "a port is a number from 1 to 65535");
    }
  }
  const bool bare_ipv6 = host.find(':') != std::string_view::npos;
  endpoint.authority = (bare_ipv6 ? "[" + endpoint.host + "]" : endpoint.host) +
                       ":" + std::to_string(endpoint.port);
  return endpoint;
}

}  // namespace strata
