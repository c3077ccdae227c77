#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire_fields.h"

// The gRPC method behind `stratactl standby promote`, and its two messages in
// protobuf's wire format. The call is idempotent, so a client repeats it until
// the response says `promoted`.
namespace strata::node {

inline constexpr char kPromoteMethod[] = "/strata.Standby/Promote";

struct PromoteRequest {
  bool force = false;
  bool keep_revision = false;
  // This is not part of the message. The server sets it, and can call it until
  // it replies, to learn whether the client has disconnected.
  std::function<bool()> abandoned = [] { return false; };

  std::string Encode() const;
  static StatusOr<PromoteRequest> Decode(std::string_view bytes);
};

struct PromoteResponse {
  // If false, the promotion has been accepted but is not complete, because the
  // member still has to restart.
  bool promoted = false;
  // Once promoted: the primary's last revision that the standby had applied,
  // and the revision at which it continued.
  int64_t last_revision = 0;
  int64_t first_revision = 0;
  // Lines for the operator: about the primary, and the alarms that were
  // cleared.
  std::string remarks = {};

  std::string Encode() const;
  static StatusOr<PromoteResponse> Decode(std::string_view bytes);
};

}  // namespace strata::node

namespace strata::wire {

void Fields(auto& io, node::PromoteRequest& m) {
  io(1, "force", m.force, kAlways | kAudited);
  io(2, "keep_revision", m.keep_revision, kAlways | kAudited);
}

void Fields(auto& io, node::PromoteResponse& m) {
  io(1, "promoted", m.promoted, kAlways);
  io(2, "last_revision", m.last_revision, kAlways);
  io(3, "first_revision", m.first_revision, kAlways);
  io(4, "remarks", m.remarks, kAlways | kNoKey);
}

}  // namespace strata::wire
