#pragma once

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>

#include "base/status.h"
#include "node/node.h"
#include "rpc/http/handler.h"

// Helpers for the console's routes.
namespace strata::console {

using Json = nlohmann::ordered_json;

// An uncacheable JSON response. Invalid UTF-8 is replaced with U+FFFD.
rpc::HttpResponse JsonAnswer(const Json& json);
rpc::HttpResponse JsonTextAnswer(std::string json);

double Seconds(Duration duration);
int64_t UnixMillis(Timestamp time);  // rounded up
std::string IdText(MemberId id);     // hexadecimal; empty for 0
std::string AlarmName(const node::AlarmRecord& alarm);

// The role that a route requires while auth is on.
enum class Role { kAnyone, kUser, kRoot };

// A route for GET. Refusals are the JSON gateway's.
rpc::HttpRoute RoleRoute(
    std::string path, Role role, node::Node* node,
    std::function<void(const rpc::HttpRequest&, const node::KeptCredentials&,
                       const rpc::HttpReply&)>
        serve);

// Calls `done`, on any thread, with the request's credentials once this member
// can verify them (rpc/auth/await_token.h). As in the JSON gateway, a client
// certificate identifies no user: it may be a proxy's.
void AwaitCredentials(
    node::Node* node, const rpc::HttpRequest& request,
    std::function<void(const StatusOr<node::KeptCredentials>&)> done);

}  // namespace strata::console
