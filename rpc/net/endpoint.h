#ifndef STRATA_RPC_NET_ENDPOINT_H_
#define STRATA_RPC_NET_ENDPOINT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace strata {

// Where a member serves clients. A value.
struct Endpoint {
  std::string name = {};  // as it was given
  bool tls = false;
  std::string host = {};  // a name or an address, without brackets
  uint16_t port = 0;
  std::string socket = {};     // a unix socket's file, instead of the two
  std::string authority = {};  // what a server is told that it is called
};

// As ClientOptions::endpoints has them. `tls`: one without a scheme is https.
StatusOr<Endpoint> ParseEndpoint(std::string_view text, bool tls);

}  // namespace strata

#endif  // STRATA_RPC_NET_ENDPOINT_H_
