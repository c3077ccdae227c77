#ifndef STRATA_MEMBER_CONSOLE_ANSWER_H_
#define STRATA_MEMBER_CONSOLE_ANSWER_H_

#include <functional>
#include <nlohmann/json.hpp>
#include <string>

#include "base/status.h"
#include "rpc/http/handler.h"
#include "server/node/node.h"

// The small change of the console's routes.
namespace strata::console {

using Json = nlohmann::ordered_json;

// JSON that no cache keeps. Text that is no UTF-8 gets U+FFFD in its place.
rpc::HttpResponse JsonAnswer(const Json& json);
rpc::HttpResponse JsonTextAnswer(std::string json);

double Seconds(Duration duration);
std::string IdText(MemberId id);  // hexadecimal; empty for 0
std::string AlarmName(const server::AlarmRecord& alarm);

// Who may use a route while auth is on.
enum class Role { kAnyone, kUser, kRoot };

// A route for GET. Refusals are the JSON gateway's.
rpc::HttpRoute RoleRoute(
    std::string path, Role role, server::Node* node,
    std::function<void(const rpc::HttpRequest&, const server::KeptCredentials&,
                       const rpc::HttpReply&)>
        serve);

// Calls `done`, on any thread, with the request's credentials once this member
// can judge them (rpc/auth/await_token.h). As in the JSON gateway, a client
// certificate identifies nobody: it may be a proxy's.
void AwaitCredentials(
    server::Node* node, const rpc::HttpRequest& request,
    std::function<void(const StatusOr<server::KeptCredentials>&)> done);

}  // namespace strata::console

#endif  // STRATA_MEMBER_CONSOLE_ANSWER_H_
