#include "console/answer.h"

#include <cstdint>
#include <utility>

#include "rpc/auth/await_token.h"
#include "rpc/gateway/call_terms.h"
#include "rpc/gateway/codes.h"
#include "rpc/http/text.h"

namespace strata::console {

rpc::HttpResponse JsonAnswer(const Json& json) {
  return {.status = 200,
          .headers = {{"Content-Type", "application/json"},
                      {"Cache-Control", "no-store"}},
          .body = json.dump(/*indent=*/-1, ' ', /*ensure_ascii=*/false,
                            Json::error_handler_t::replace)};
}

rpc::HttpRoute UsersRoute(
    std::string path, server::Node* node,
    std::function<void(const server::KeptCredentials&, const rpc::HttpReply&)>
        serve) {
  return rpc::GetRoute(std::move(path), [node, serve = std::move(serve)](
                                            const rpc::HttpRequest& request,
                                            const rpc::HttpReply& reply) {
    AwaitCredentials(
        node, request,
        [node, serve, reply](const StatusOr<server::KeptCredentials>& caller) {
          const Status allowed = caller.ok()
                                     ? node->auth()->CheckUser(caller->view())
                                     : caller.status();
          if (!allowed.ok())
            return reply(rpc::GatewayError(allowed, node->level()));
          serve(*caller, reply);
        });
  });
}

void AwaitCredentials(
    server::Node* node, const rpc::HttpRequest& request,
    std::function<void(const StatusOr<server::KeptCredentials>&)> done) {
  const StatusOr<rpc::CallTerms> terms = rpc::ReadCallTerms(request);
  if (!terms.ok()) return done(terms.status());
  rpc::AwaitToken(node, terms->credentials(),
                  [kept = server::KeptCredentials(terms->credentials()),
                   done = std::move(done)](const Status& status) {
                    if (!status.ok()) return done(status);
                    done(kept);
                  });
}

}  // namespace strata::console
