#ifndef STRATA_RPC_CONSOLE_ANSWER_H_
#define STRATA_RPC_CONSOLE_ANSWER_H_

#include <functional>
#include <nlohmann/json.hpp>
#include <string>

#include "base/status.h"
#include "rpc/http/handler.h"
#include "server/node/node.h"

// The small change of the console's routes.
namespace strata {

using Json = nlohmann::ordered_json;

// JSON that no cache keeps. Text that is no UTF-8 gets U+FFFD in its place.
HttpResponse JsonAnswer(const Json& json);

// A route for GET, for those who have logged in if auth is on. Errors are the
// JSON gateway's.
HttpRoute UsersRoute(
    std::string path, Node* node,
    std::function<void(const KeptCredentials&, const HttpReply&)> serve);

// Calls `done`, on any thread, with the request's credentials once this member
// can judge them (rpc/auth/await_token.h). As in the JSON gateway, a client
// certificate identifies nobody: it may be a proxy's.
void AwaitCredentials(
    Node* node, const HttpRequest& request,
    std::function<void(const StatusOr<KeptCredentials>&)> done);

}  // namespace strata

#endif  // STRATA_RPC_CONSOLE_ANSWER_H_
