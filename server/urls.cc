#include "server/urls.h"

#include <cstdint>
#include <system_error>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "base/text.h"
#include "rpc/x509/identity.h"

namespace strata::server {
namespace {

bool IsUnix(std::string_view scheme) {
  return scheme == "unix" || scheme == "unixs";
}

bool IsScheme(std::string_view scheme) {
  return scheme == "http" || scheme == "https" || IsUnix(scheme);
}

}  // namespace

StatusOr<std::string> ParseUrl(std::string_view text) {
  const size_t colon = text.find("://");
  const std::string scheme = Lower(text.substr(0, colon));
  if (colon == std::string_view::npos || !IsScheme(scheme)) {
    return InvalidArgumentError(
        Format("URL scheme must be http, https, unix, or unixs: {}", text));
  }
  const std::string url = scheme + std::string(text.substr(colon));
  if (IsUnix(scheme)) return url;
  const std::string_view host = text.substr(colon + 3);
  if (ToUtf8(host) != host) {
    return InvalidArgumentError(
        Format("URL is not valid UTF-8: {}", ToUtf8(url)));
  }
  if (host.find_first_of("/?#") != std::string_view::npos) {
    return InvalidArgumentError(Format("URL must not contain a path: {}", url));
  }
  const size_t port = host.rfind(':');
  if (port == std::string_view::npos || port == 0 ||
      !ParseInteger<uint16_t>(host.substr(port + 1))) {
    return InvalidArgumentError(
        Format("URL address does not have the form \"host:port\": {}", url));
  }
  return url;
}

std::string HostOf(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  return bracketed ? host.substr(1, host.size() - 2) : host;
}

StatusOr<ListenUrl> ParseListenUrl(const std::string& url) {
  const size_t end = url.find("://");
  const std::string scheme = url.substr(0, end);
  const std::string rest = url.substr(end + 3);
  const bool tls = scheme == "https" || scheme == "unixs";
  if (IsUnix(scheme)) {
    return ListenUrl{.url = url, .address = "unix:" + rest, .tls = tls};
  }
  const size_t colon = rest.rfind(':');
  const std::string host = rest.substr(0, colon);
  if (host != "localhost" &&
      rpc::x509::CanonicalAddress(HostOf(rest)).empty()) {
    return InvalidArgumentError(
        Format("expected IP in URL for binding ({})", url));
  }
  return ListenUrl{.url = url,
                   .address = (host == "localhost" ? "127.0.0.1" : host) +
                              rest.substr(colon),
                   .tls = tls};
}

StatusOr<std::vector<ListenUrl>> ParseListenUrls(
    const std::vector<std::string>& urls) {
  std::vector<ListenUrl> parsed;
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(ListenUrl one, ParseListenUrl(url));
    parsed.push_back(std::move(one));
  }
  return parsed;
}

}  // namespace strata::server
