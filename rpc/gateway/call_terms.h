#ifndef STRATA_RPC_GATEWAY_CALL_TERMS_H_
#define STRATA_RPC_GATEWAY_CALL_TERMS_H_

#include <optional>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/api/admission.h"
#include "rpc/http/handler.h"
#include "server/auth/credentials.h"

namespace strata::rpc {

// What a request's headers ask of its call: "Grpc-Timeout", and of the metadata
// in "Grpc-Metadata-..." what has a meaning here.
struct CallSettings {
  bool asks_for_leader = false;
  std::string client_version = {};
  std::string token = {};  // of the user who calls
  std::optional<Duration> timeout = {};
  std::string peer = {};  // the client's address

  // No certificate says who calls here: the one there may be is a proxy's.
  server::Credentials credentials() const { return {.token = token}; }
  // Less than any call takes.
  bool expired() const;
  CallMetadata Metadata(bool is_stream) const {
    return {.is_stream = is_stream,
            .asks_for_leader = asks_for_leader,
            .client_version = client_version,
            .timeout = timeout,
            .peer = peer,
            .token = token};
  }
};

// InvalidArgument, in the words of etcd's gateway, for what is no timeout.
StatusOr<CallSettings> ReadCallTerms(const HttpRequest& request);

}  // namespace strata::rpc

#endif  // STRATA_RPC_GATEWAY_CALL_TERMS_H_
