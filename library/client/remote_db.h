#pragma once

#include <memory>

#include "rpc/channel/channel.h"
#include "strata/client.h"

namespace strata::client {

// Returns a Client that sends its calls through `channel`. Client::Connect
// passes a channel with a thread and sockets, and the simulator one on its own
// network. REQUIRES: the caller is not on the channel's loop.
std::unique_ptr<Client> NewClientOn(const ClientOptions& options,
                                    std::unique_ptr<Channel> channel);

}  // namespace strata::client
