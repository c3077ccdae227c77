#include "rpc/net/endpoint.h"

#include "base/format.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "rpc/net/address.h"

namespace strata::rpc {
namespace {

constexpr uint16_t kDefaultPort = 2379;
constexpr size_t kMaxHostName = 253;

Status Wrong(std::string_view text, const std::string& why) {
  return InvalidArgumentError(Format("endpoint \"{}\": {}", text, why));
}

StatusOr<Endpoint> ParseSocket(std::string_view text, bool tls,
                               std::string_view file) {
  const Status valid = SocketAddress::OfUnixSocket(std::string(file)).status();
  if (!valid.ok()) return Wrong(text, valid.message());
  // As in etcd, the certificate is for the file's name, without its directory
  // and without what looks like a port.
  const std::string_view name = file.substr(file.rfind('/') + 1);
  return Endpoint{.name = std::string(text),
                  .tls = tls,
                  .host = std::string(name.substr(0, name.rfind(':'))),
                  .socket = std::string(file),
                  .authority = "localhost"};
}

}  // namespace

std::string Endpoint::Url() const {
  return std::string(socket.empty() ? "http" : "unix") + (tls ? "s" : "") +
         "://" + (socket.empty() ? authority : socket);
}

StatusOr<Endpoint> ParseEndpoint(std::string_view given, bool tls) {
  const std::string text = Trimmed(given);
  std::string_view rest = text;
  const std::string scheme = Lower(text.substr(0, text.find(':')));
  const bool is_url = rest.substr(scheme.size()).starts_with("://");
  if (is_url) rest.remove_prefix(scheme.size() + 3);
  if ((scheme == "unix" || scheme == "unixs") && text.size() > scheme.size()) {
    return ParseSocket(text, tls || scheme == "unixs",
                       is_url ? rest : rest.substr(scheme.size() + 1));
  }
  if (is_url) {
    tls = scheme == "https";
    if (!tls && scheme != "http") {
      return Wrong(text, "the scheme must be http, https, unix or unixs");
    }
    // Like etcdctl, use only the host and the port of a URL.
    rest = rest.substr(0, rest.find_first_of("/?#"));
    rest.remove_prefix(rest.rfind('@') + 1);
  }
  while (rest.ends_with('/')) rest.remove_suffix(1);
  std::string_view host;
  std::string_view port;
  if (rest.empty() || rest.find_first_of("/ \t@?#,") != rest.npos ||
      !SplitHostPort(rest, &host, &port) || host.size() > kMaxHostName) {
    return Wrong(text, "expected HOST:PORT");
  }
  if (host.empty()) host = "127.0.0.1";  // ":2379" is this machine
  Endpoint endpoint{.name = text,
                    .tls = tls,
                    .host = std::string(host),
                    .port = kDefaultPort};
  if (!port.empty()) {
    endpoint.port = ParseInteger<uint16_t>(port).value_or(0);
    if (endpoint.port == 0) {
      return Wrong(text, "the port must be a number from 1 to 65535");
    }
  }
  endpoint.authority =
      JoinHostPort(endpoint.host, std::to_string(endpoint.port));
  return endpoint;
}

}  // namespace strata::rpc
