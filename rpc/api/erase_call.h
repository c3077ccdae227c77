#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "base/wire_fields.h"
#include "strata/erase.h"

// The gRPC method behind `stratactl erase` and a Client's EraseCompacted; see
// node/proto/strata.proto.
namespace strata::rpc {

inline constexpr char kEraseMethod[] = "/strata.Maintenance/Erase";

// Both the request and the response. A request without a known ticket begins an
// erasure of the member that gets it. The client then sends each response back,
// until one has a result. The erasure advances only with these calls.
struct EraseCall {
  std::string Encode() const;
  static StatusOr<EraseCall> Decode(std::string_view bytes);

  MemberId member = {};  // any other member refuses the call
  uint64_t ticket = 0;
  EraseProgress progress = {};
  std::optional<EraseResult> result = std::nullopt;
};

}  // namespace strata::rpc

namespace strata::wire {

void Fields(auto& io, Remnant& m) {
  using Kind = Remnant::Kind;
  io(1, "kind", Enum{&m.kind, Kind::kKept, Kind::kFiles}, kAlways);
  io(2, "description", m.description, kAlways | kNoKey);
  io(3, "until_seconds", m.until, kAlways);
}

void Fields(auto& io, EraseResult& m) {
  io(1, "revision", m.revision, kAlways);
  io(2, "keeps_deleted_keys", m.keeps_deleted_keys, kAlways);
  io(3, "remnants", m.remnants);
}

void Fields(auto& io, rpc::EraseCall& m) {
  constexpr EraseStep kLast = EraseStep::kLog;
  io(1, "member", m.member, kAlways | kAudited | kId);
  io(2, "ticket", m.ticket, kAlways | kAudited);
  io(3, "step", Enum{&m.progress.step, kLast, kLast}, kAlways);
  io(4, "written_bytes", m.progress.written_bytes, kAlways);
  io(5, "blocked", m.progress.blocked, kAlways);
  io(6, "result", m.result);
}

}  // namespace strata::wire
