#pragma once

#include "base/status.h"
#include "rpc/http/handler.h"
#include "strata/level.h"

// Errors in the format of etcd's JSON gateway at a given level.
namespace strata::rpc {

// 404 for NotFound, and so on.
int HttpStatusOf(Code code);

// The response to a call that failed before its first message.
HttpResponse GatewayError(const Status& status, Level level);

// The last object of a stream that fails: {"error":{...}}.
std::string StreamError(const Status& status, Level level);

// A path, or a method of HTTP, that the gateway does not serve.
HttpResponse NoSuchPath(Level level);
HttpResponse NoSuchMethod(Level level);

}  // namespace strata::rpc
