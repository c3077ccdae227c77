#include "rpc/console/answer.h"

#include <cstdint>
#include <utility>

#include "rpc/auth/await_token.h"
#include "rpc/gateway/call_terms.h"
#include "rpc/gateway/codes.h"
#include "rpc/http/text.h"

namespace strata {

HttpResponse JsonAnswer(const Json& json) {
  return {.status = 200,
          .headers = {{"Content-Type", "application/json"},
                      {"Cache-Control", "no-store"}},
          .body = json.dump(/*indent=*/-1, ' ', /*ensure_ascii=*/false,
                            Json::error_handler_t::replace)};
}

HttpRoute UsersRoute(
    std::string path, Node* node,
    std::function<void(const KeptCredentials&, const HttpReply&)> serve) {
  return GetRoute(
      std::move(path), [node, serve = std::move(serve)](
                           const HttpRequest& request, const HttpReply& reply) {
        AwaitCredentials(
            node, request,
            [node, serve, reply](const StatusOr<KeptCredentials>& caller) {
              const Status allowed =
                  caller.ok() ? node->auth()->CheckUser(caller->view())
                              : caller.status();
              if (!allowed.ok())
                return reply(GatewayError(allowed, node->level()));
              serve(*caller, reply);
            });
      });
}

void AwaitCredentials(
    Node* node, const HttpRequest& request,
    std::function<void(const StatusOr<KeptCredentials>&)> done) {
  const StatusOr<CallTerms> terms = ReadCallTerms(request);
  if (!terms.ok()) return done(terms.status());
  AwaitToken(node, terms->credentials(),
             [kept = KeptCredentials(terms->credentials()),
              done = std::move(done)](const Status& status) {
               if (!status.ok()) return done(status);
               done(kept);
             });
}

}  // namespace strata
