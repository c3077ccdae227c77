#pragma once

#include <memory>

#include "strata/client.h"

namespace strata::client {

// Puts the Client that `connect` returns behind an api::Guard.
StatusOr<std::unique_ptr<Client>> NewGuardedClient(
    const ClientOptions& options,
    StatusOr<std::unique_ptr<Db>> (*connect)(const ClientOptions&));

}  // namespace strata::client
