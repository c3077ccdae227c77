#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire_fields.h"

// The gRPC method behind `stratactl archive base`, in protobuf's wire format.
namespace strata::node {

inline constexpr char kTakeBaseMethod[] = "/strata.Archive/TakeBase";

// Both the request and the response of TakeBase. A request without a ticket
// asks for a new base, which is a full snapshot in the archive. The client then
// polls by sending each response back. The base is complete when a response has
// a `timeline`.
struct BaseCall {
  uint64_t ticket = 0;
  std::string timeline = {};
  int64_t revision = 0;

  std::string Encode() const;
  static StatusOr<BaseCall> Decode(std::string_view bytes);
};

}  // namespace strata::node

namespace strata::wire {

void Fields(auto& io, node::BaseCall& m) {
  io(1, "ticket", m.ticket, kAlways | kAudited);
  io(2, "timeline", m.timeline, kAlways | kNoKey);
  io(3, "revision", m.revision, kAlways);
}

}  // namespace strata::wire
