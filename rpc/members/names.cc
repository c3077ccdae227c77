#include "rpc/members/names.h"

#include <algorithm>
#include <utility>

#include "rpc/net/address.h"
#include "rpc/net/endpoint.h"

namespace strata::rpc::peer {
namespace {

constexpr Duration kBetweenTries = std::chrono::seconds(1);

}  // namespace

std::string Names::AskSystem(const std::string& host) {
  const auto found = strata::rpc::Resolve(host, "");
  return found.ok() ? PreferIpv4(*found).Host() : "";
}

bool Names::AreSame(std::vector<std::string> a, std::vector<std::string> b) {
  if (a.size() != b.size()) return false;
  std::ranges::sort(a);
  std::ranges::sort(b);
  if (a == b) return true;
  ResolveAll(&a);
  ResolveAll(&b);
  return a == b;
}

void Names::ResolveAll(std::vector<std::string>* urls) {
  for (std::string& url : *urls) url = Resolve(url);
  std::ranges::sort(*urls);
}

std::string Names::Resolve(const std::string& url) {
  const auto endpoint = ParseEndpoint(url, /*tls=*/false);
  if (!endpoint.ok() || !endpoint->socket.empty()) return url;
  const std::string& host = endpoint->host;
  // As in etcd, "localhost" is not an alias of 127.0.0.1.
  if (host == "localhost") return url;
  std::string& address = addresses_[host];
  while (address.empty()) {
    address = look_up_(host);
    if (!address.empty()) break;
    if (--tries_left_ <= 0 || pause_(kBetweenTries)) return url;
  }
  return (endpoint->tls ? "https://" : "http://") +
         JoinHostPort(address, std::to_string(endpoint->port));
}

}  // namespace strata::rpc::peer
