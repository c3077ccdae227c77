#pragma once

#include <memory>

#include "rpc/callers/admitter.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

// Charges an exchange of the console as one read. The handler from `begin`
// sees the end of the body only once the read is admitted.
std::shared_ptr<HttpHandler> OpenMeteredRoute(
    Admitter* admitter, const CallKind* kind,
    const decltype(HttpRoute::open)& begin, HttpRequest request,
    std::shared_ptr<HttpSink> sink);

}  // namespace strata::rpc
