#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::rpc {

// Where a server listens. A value.
struct Endpoint {
  std::string name = {};  // as it was given
  bool tls = false;
  std::string host = {};  // a name or an address, without brackets
  uint16_t port = 0;
  std::string socket = {};     // a unix socket's file, instead of the two
  std::string authority = {};  // for the Host header

  // With a scheme and a port: "https://10.0.0.1:2379".
  std::string Url() const;
};

// Parses a URL, or any other spelling that etcdctl takes. `tls` applies to
// those without a scheme, and to "unix:".
StatusOr<Endpoint> ParseEndpoint(std::string_view given, bool tls);

}  // namespace strata::rpc
