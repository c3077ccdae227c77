#include "node/common/promote_call.h"

namespace strata::node {

std::string PromoteRequest::Encode() const { return wire::Encode(*this); }

StatusOr<PromoteRequest> PromoteRequest::Decode(std::string_view bytes) {
  PromoteRequest request;
  if (wire::Decode(bytes, &request)) return request;
  return InvalidArgumentError("cannot decode the request to promote");
}

std::string PromoteResponse::Encode() const { return wire::Encode(*this); }

StatusOr<PromoteResponse> PromoteResponse::Decode(std::string_view bytes) {
  PromoteResponse response;
  if (wire::Decode(bytes, &response)) return response;
  return DataLossError("cannot decode the response of the standby");
}

}  // namespace strata::node
