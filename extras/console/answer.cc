#include "extras/console/answer.h"

#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "base/json/json.h"
#include "node/proto/rpc.pb.h"
#include "rpc/auth/await_token.h"
#include "rpc/gateway/call_settings.h"
#include "rpc/gateway/codes.h"
#include "rpc/http/text.h"

namespace strata::console {

rpc::HttpResponse JsonAnswer(const Json& json) {
  return JsonTextAnswer(DumpJson(json));
}

rpc::HttpResponse JsonTextAnswer(std::string json) {
  return {.status = 200,
          .headers = {{"Content-Type", "application/json"},
                      {"Cache-Control", "no-store"},
                      rpc::NoSniff()},
          .body = std::move(json)};
}

double Seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

int64_t UnixMillis(Timestamp time) {
  return std::chrono::ceil<std::chrono::milliseconds>(time.time_since_epoch())
      .count();
}

std::string IdText(MemberId id) {
  return id == MemberId() ? "" : HexId(id.value());
}

std::string AlarmName(const node::AlarmRecord& alarm) {
  return etcdserverpb::AlarmType_Name(
      static_cast<etcdserverpb::AlarmType>(alarm.type));
}

rpc::HttpRoute RoleRoute(
    std::string path, Role role, node::Node* node,
    std::function<void(const rpc::HttpRequest&, const node::KeptCredentials&,
                       const rpc::HttpReply&)>
        serve) {
  return rpc::GetRoute(std::move(path), [role, node, serve = std::move(serve)](
                                            const rpc::HttpRequest& request,
                                            const rpc::HttpReply& reply) {
    if (role == Role::kAnyone) return serve(request, {}, reply);
    AwaitCredentials(
        node, request, [=](const StatusOr<node::KeptCredentials>& caller) {
          const Status allowed = !caller.ok() ? caller.status()
                                 : role == Role::kRoot
                                     ? node->auth()->CheckRoot(caller->view())
                                     : node->auth()->CheckUser(caller->view());
          if (!allowed.ok())
            return reply(rpc::GatewayError(allowed, node->level()));
          serve(request, *caller, reply);
        });
  });
}

void AwaitCredentials(
    node::Node* node, const rpc::HttpRequest& request,
    std::function<void(const StatusOr<node::KeptCredentials>&)> done) {
  const StatusOr<rpc::CallSettings> settings = rpc::ReadCallSettings(request);
  if (!settings.ok()) return done(settings.status());
  rpc::AwaitToken(node, settings->credentials(),
                  [kept = node::KeptCredentials(settings->credentials()),
                   done = std::move(done)](const Status& status) {
                    if (!status.ok()) return done(status);
                    done(kept);
                  });
}

}  // namespace strata::console
