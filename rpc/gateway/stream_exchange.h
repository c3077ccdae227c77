#pragma once

#include <cstdint>
#include <memory>

#include "base/loop.h"
#include "rpc/api/stream.h"
#include "rpc/gateway/async_semaphore.h"
#include "rpc/gateway/call_settings.h"
#include "rpc/gateway/codec.h"
#include "rpc/gateway/json_parts.h"
#include "rpc/gateway/leader_streams.h"
#include "rpc/http/handler.h"
#include "strata/level.h"

namespace strata::rpc {

// The state that the exchanges of one streaming method share; outlives them.
struct StreamPlace {
  StreamMethod method;
  Codec codec;
  Level level;
  Loop* loop;
  uint64_t max_value_bytes;  // of one JSON value in a body
  Admission admit;
  LeaderStreams* leader_streams;
  std::shared_ptr<AsyncSemaphore> semaphore;
  std::shared_ptr<JsonParts> parts = std::make_shared<JsonParts>();
};

// One call of a streaming method over HTTP. The JSON values in the body are the
// requests, and each response is a line. A method that the API declares as
// unary gets one value, and its response is the whole body.
std::shared_ptr<HttpHandler> NewStreamExchange(
    std::shared_ptr<const StreamPlace> place, const HttpRequest& request,
    std::shared_ptr<HttpSink> sink);

}  // namespace strata::rpc
