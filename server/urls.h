#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// The URLs of a member, by etcd's rules and with its error messages.
namespace strata::server {

// Accepts http or https with only a host and port, or unix or unixs with a
// socket path. Returns the URL with its scheme in lower case.
StatusOr<std::string> ParseUrl(std::string_view text);

// "127.0.0.1" of "127.0.0.1:2379", "::1" of "[::1]:2379".
std::string HostOf(const std::string& address);

// A URL and the address to bind for it.
struct ListenUrl {
  std::string url;
  std::string address;  // as rpc/net/listener.h takes it
  bool tls = false;
};
// The host must be an IP address or localhost. REQUIRES: `url` has a scheme
StatusOr<ListenUrl> ParseListenUrl(const std::string& url);
StatusOr<std::vector<ListenUrl>> ParseListenUrls(
    const std::vector<std::string>& urls);

}  // namespace strata::server
