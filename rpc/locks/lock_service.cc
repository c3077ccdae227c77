#include "rpc/locks/lock_service.h"

#include <utility>

#include "node/common/errors.h"
#include "rpc/api/propose.h"
#include "rpc/locks/long_call.h"

namespace strata::rpc {

std::vector<UnaryMethod> LockService::Methods() {
  return {MakeUnary("/v3lockpb.Lock/Unlock", this, &LockService::Unlock)};
}

std::vector<StreamMethod> LockService::Streams() {
  using v3lockpb::LockRequest;
  return {MakeLongCall<LockRequest>(
      "/v3lockpb.Lock/Lock",
      [this](const node::Credentials& credentials, const LockRequest& request,
             Reply reply) -> std::function<void()> {
        auto claim = Claim::Start(
            deps_,
            {.name = request.name(),
             .lease = LeaseId(request.lease()),
             .value = std::nullopt,
             .lost = Status(Code::kUnknown, "mutex: session is expired"),
             .credentials = node::KeptCredentials(credentials)},
            [reply = std::move(reply)](const StatusOr<Claim::Held>& held) {
              if (!held.ok()) return reply(held.status());
              v3lockpb::LockResponse response;
              FillHeader(held->header, response.mutable_header());
              response.set_key(held->key);
              reply(response.SerializeAsString());
            });
        return [claim] { claim->Abandon(); };
      })};
}

void LockService::Unlock(const node::Credentials& credentials,
                         v3lockpb::UnlockRequest* request, Reply reply) {
  reply = AsOwnClient(std::move(reply));
  if (request->key().empty()) return reply(errors::EmptyKey());
  auto* const proposal = NewRaftRequest(request);
  proposal->mutable_delete_range()->set_key(request->key());
  Propose<DeleteRangeResult>(
      deps_.node, credentials, proposal,
      [](ResponseHeader header, const DeleteRangeResult& result) {
        header.revision = result.revision;
        return EncodeHeaderResponse(header);
      },
      std::move(reply));
}

}  // namespace strata::rpc
