#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "extras/archive/store/s3/address.h"
#include "extras/archive/store/s3/credentials.h"
#include "extras/archive/store/s3/variables.h"
#include "rpc/http/client.h"

namespace strata::archive::s3 {

// A service that issues temporary credentials in exchange for a token.
struct Role {
  enum class Kind : uint8_t {
    kWebIdentity,  // STS's AssumeRoleWithWebIdentity, as with IRSA
    kContainer     // the agent of ECS or of EKS Pod Identity
  };

  Kind kind = Kind::kWebIdentity;
  Address address = {};  // its path includes the query, and may be secret
  std::string token_file = {};
  std::string token = {};  // if there is no file
  // These two are for a web identity.
  std::string arn = {};
  std::string session_name = {};

  // For messages.
  std::string Name() const;
};

// The role that the variables describe, if any, as AWS's SDKs read them.
// `region` is the default for STS. Uses neither the disk nor the network.
StatusOr<std::optional<Role>> FindRole(const Variables& variables,
                                       const std::string& region);

struct Session {
  Credentials credentials = {};
  int64_t expires = 0;  // nanoseconds since 1970
};

// Sends a request and waits for its response.
using Transport = std::function<StatusOr<rpc::HttpResponse>(rpc::FetchRequest)>;

// Rereads the token, which its issuer rotates, and makes one request. Errors
// contain no secret: Unauthenticated if the service refuses, and otherwise
// Unavailable or Canceled.
StatusOr<Session> AssumeRole(const Role& role, Env* env,
                             const Transport& transport);

}  // namespace strata::archive::s3
