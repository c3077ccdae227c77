#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

// Forwards API calls to members as opaque bytes, with the client's token and
// deadline. A long call is forwarded as a stream, so that it is canceled when
// its client disconnects.

// Observes a response before it is sent to the client.
using Witness =
    std::function<void(std::string_view method, std::string_view request,
                       const std::string& answer)>;

// Returns the methods that rpc/api/method_table.h lets the proxy forward. The
// channel outlives them and their calls.
std::vector<rpc::StreamMethod> PassAllMethods(client::Channel* channel,
                                              const Witness& witness);

}  // namespace strata::proxy
