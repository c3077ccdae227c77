#include "node/common/base_call.h"

namespace strata::node {

std::string BaseCall::Encode() const { return wire::Encode(*this); }

StatusOr<BaseCall> BaseCall::Decode(std::string_view bytes) {
  BaseCall call;
  if (wire::Decode(bytes, &call)) return call;
  return InvalidArgumentError("cannot decode the message of TakeBase");
}

}  // namespace strata::node
