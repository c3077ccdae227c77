#pragma once

#include <memory>

#include "rpc/api/stream.h"
#include "rpc/callers/admitter.h"

namespace strata::rpc {

// Opens a call with `begin`, and charges each of its messages as a request. A
// call that has only one may be delayed, and ends if it is refused. On a watch
// stream a refusal affects only the new watcher. Streams do not count toward
// overload, as they may last for days.
std::shared_ptr<StreamHandler> OpenMeteredStream(
    Admitter* admitter, const CallKind* kind,
    const decltype(StreamMethod::open)& begin,
    std::shared_ptr<StreamSink> sink);

}  // namespace strata::rpc
