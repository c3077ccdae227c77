#ifndef STRATA_RPC_API_ERASE_CALL_H_
#define STRATA_RPC_API_ERASE_CALL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "strata/erase.h"

// The gRPC method behind `stratactl erase` and a Client's EraseCompacted; see
// proto/strata.proto.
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
