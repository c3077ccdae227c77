#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "base/loop.h"
#include "base/status.h"

namespace strata::node {
struct Credentials;  // node/auth/credentials.h
}  // namespace strata::node

namespace strata::rpc {

// The metadata of a call that the server uses, independent of the transport.
struct CallMetadata {
  bool is_stream = false;
  bool asks_for_leader = false;          // "hasleader: true"
  std::string_view client_version = {};  // "client-api-version"; empty: none
  std::optional<Duration> timeout = {};  // from the call's beginning
};

// Returns the token in a header's value, without any "Bearer " prefix.
inline std::string_view WithoutBearer(std::string_view token) {
  constexpr std::string_view kBearer = "Bearer ";
  return token.substr(token.starts_with(kBearer) ? kBearer.size() : 0);
}

// Returns an error if a call is rejected based on its metadata. Called once per
// call, on any thread.
using Admission = std::function<Status(const CallMetadata&)>;

// Learns of a call of the method `path` that was refused for its size, and so
// has not reached that method. Any thread.
using RefusalObserver = std::function<void(
    std::string_view path, const node::Credentials&, const Status& why)>;

}  // namespace strata::rpc
