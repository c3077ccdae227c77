#ifndef STRATA_PROXY_PASSING_H_
#define STRATA_PROXY_PASSING_H_

#include <functional>
#include <string_view>
#include <vector>

#include "client/channel.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

// The methods of the API as calls to the members: bytes in, bytes out, in the
// client's own name and with its own time. A call that may take long is passed
// on as a stream, so that it ends when its client goes.

// Hears of what a call was answered, before its client does.
using Witness =
    std::function<void(std::string_view method, std::string_view request,
                       const std::string& answer)>;

// All of the API. The channel outlives them and their calls.
std::vector<rpc::StreamMethod> PassAllMethods(client::Channel* channel,
                                              const Witness& witness);

}  // namespace strata::proxy

#endif  // STRATA_PROXY_PASSING_H_
