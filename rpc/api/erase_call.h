#ifndef STRATA_RPC_API_ERASE_CALL_H_
#define STRATA_RPC_API_ERASE_CALL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "strata/erase.h"

// The gRPC method behind `stratactl erase` and a Client's EraseCompacted. Its
// messages have protobuf's wire format:
//
//   EraseCall  1 member, 2 ticket, 3 step, 4 written_bytes, 5 blocked, 6 Result
//   Result     1 revision, 2 keeps_deleted_keys, 3 repeated Remnant
//   Remnant    1 kind, 2 description, 3 until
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

#endif  // STRATA_RPC_API_ERASE_CALL_H_
