#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/loop.h"

namespace strata::rpc::peer {

// Compares URLs as etcd does when a member starts: a URL with a host's name
// equals one with that host's address. Used by one thread.
class Names {
 public:
  // Returns the first address of a host, or "" if the host is unknown.
  using LookUp = std::function<std::string(const std::string& host)>;

  // `pause` waits between tries, and returns true to give up. `look_up`
  // defaults to the system's resolver.
  explicit Names(std::function<bool(Duration)> pause,
                 LookUp look_up = AskSystem)
      : pause_(std::move(pause)), look_up_(std::move(look_up)) {}

  // Ignores the order of the URLs, and resolves names only if the lists differ
  // as text. Blocks: unknown names are retried for half a minute in total.
  bool AreSame(std::vector<std::string> a, std::vector<std::string> b);

 private:
  static std::string AskSystem(const std::string& host);
  // Replaces the host in `url` with its first address, if it has one.
  std::string Resolve(const std::string& url);
  void ResolveAll(std::vector<std::string>* urls);

  const std::function<bool(Duration)> pause_;
  const LookUp look_up_;
  int tries_left_ = 30;
  std::map<std::string, std::string> addresses_;  // by host
};

}  // namespace strata::rpc::peer
