#pragma once

#include <optional>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "node/auth/credentials.h"
#include "rpc/api/admission.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

// The call options in a request's headers: "Grpc-Timeout", and the supported
// "Grpc-Metadata-..." headers.
struct CallSettings {
  bool asks_for_leader = false;
  std::string client_version = {};
  std::string token = {};  // the caller's
  std::optional<Duration> timeout = {};
  std::string peer = {};              // the client's address
  std::string peer_certificate = {};  // its name

  // A client certificate does not identify a user here: it may be a
  // proxy's.
  node::Credentials credentials() const {
    return {.token = token,
            .timeout = timeout.value_or(Duration::max()),
            .peer = peer,
            .peer_certificate = peer_certificate};
  }
  // Whether the timeout is too short for any call.
  bool expired() const;
  CallMetadata Metadata(bool is_stream) const {
    return {.is_stream = is_stream,
            .asks_for_leader = asks_for_leader,
            .client_version = client_version,
            .timeout = timeout};
  }
};

// InvalidArgument, with the message of etcd's gateway, for a malformed timeout.
StatusOr<CallSettings> ReadCallSettings(const HttpRequest& request);

}  // namespace strata::rpc
