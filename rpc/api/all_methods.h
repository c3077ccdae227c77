#pragma once

#include <functional>
#include <vector>

#include "base/status.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// Returns stubs for all methods of etcd's client API, including locks,
// elections and health, for a server that cannot serve yet. Each call fails
// with the error that `refusal` returns. `refusal` is called on any thread.
std::vector<StreamMethod> RefuseAllMethods(
    const std::function<Status()>& refusal);

}  // namespace strata::rpc
