#include "rpc/members/names.h"

#include <algorithm>
#include <utility>

#include "rpc/net/address.h"

namespace strata::peer {
namespace {

constexpr Duration kBetweenTries = std::chrono::seconds(1);

}  // namespace

std::string Names::AskSystem(const std::string& host) {
  const auto found = strata::Resolve(host, "");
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
  const size_t begin = url.find("://") + 3;
  const size_t end = url.rfind(':');
  if (!url.starts_with("http") || end < begin) return url;
  std::string host = url.substr(begin, end - begin);
  // As in etcd, "localhost" is not an alias of 127.0.0.1.
  if (host == "localhost") return url;
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  }
  std::string& address = addresses_[host];
  while (address.empty()) {
    address = look_up_(host);
    if (!address.empty()) break;
    if (--tries_left_ <= 0 || pause_(kBetweenTries)) return url;
  }
  return url.substr(0, begin) + address + url.substr(end);
}

}  // namespace strata::peer
