#include "server/status_errors.h"

#include <string_view>
#include <utility>

#include "base/wire.h"
#include "node/proto/rpc.pb.h"

namespace strata::server {

void AddStatusError(const std::function<std::string()>& text,
                    std::vector<rpc::UnaryMethod>* methods) {
  constexpr int kErrors = etcdserverpb::StatusResponse::kErrorsFieldNumber;
  for (rpc::UnaryMethod& method : *methods) {
    if (method.path != "/etcdserverpb.Maintenance/Status") continue;
    method.call = [text, call = std::move(method.call)](
                      const node::Credentials& credentials,
                      std::string_view request, google::protobuf::Arena* arena,
                      rpc::Reply reply) {
      call(credentials, request, arena,
           [text, reply = std::move(reply)](StatusOr<std::string> response) {
             const std::string error = response.ok() ? text() : "";
             if (!error.empty()) wire::AppendBytes(&*response, kErrors, error);
             reply(std::move(response));
           });
    };
  }
}

}  // namespace strata::server
