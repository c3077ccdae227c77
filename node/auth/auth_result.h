#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "node/proto/auth.pb.h"

namespace strata::node {

// The result of an auth entry. Each kind of request sets some of the fields.
struct AuthResult {
  // The auth state after the entry was applied.
  bool enabled = false;
  uint64_t revision = 0;
  LogIndex entry = {};
  std::vector<std::string> names = {};  // users; roles; a user's roles
  std::vector<authpb::Permission> permissions = {};  // a role's
};

}  // namespace strata::node
