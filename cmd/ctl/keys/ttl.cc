#include "cmd/ctl/keys/ttl.h"

#include <algorithm>
#include <string_view>

#include "rpc/api/deadline_call.h"

namespace strata::ctl {
namespace {

template <typename Response, typename Request>
StatusOr<Response> CallWithTtl(Context& context, std::string_view method,
                               const Request& request) {
  StatusOr<Response> response = Call<Response>(context, method, request);
  const Status& status = response.status();
  if (status.code() != Code::kUnimplemented) return response;
  return status.WithMessage(
      "the server is etcd, Strata 1.0 or an older proxy, and cannot put a key "
      "with a "
      "TTL; use a lease instead");
}

}  // namespace

StatusOr<etcdserverpb::PutResponse> CallPut(
    Context& context, const etcdserverpb::PutRequest& request) {
  using Response = etcdserverpb::PutResponse;
  if (request.strata_ttl() != 0) {
    return CallWithTtl<Response>(context, rpc::kPutWithTtlMethod, request);
  }
  return Call<Response>(context, "/etcdserverpb.KV/Put", request);
}

StatusOr<etcdserverpb::TxnResponse> CallTxn(
    Context& context, const etcdserverpb::TxnRequest& request) {
  using Response = etcdserverpb::TxnResponse;
  const auto has_ttl = [](const etcdserverpb::RequestOp& op) {
    return op.request_put().strata_ttl() != 0;
  };
  if (std::ranges::any_of(request.success(), has_ttl) ||
      std::ranges::any_of(request.failure(), has_ttl)) {
    return CallWithTtl<Response>(context, rpc::kTxnWithTtlMethod, request);
  }
  return Call<Response>(context, "/etcdserverpb.KV/Txn", request);
}

}  // namespace strata::ctl
