#pragma once

#include <cstdint>
#include <string_view>

#include "rpc/grpc/shared.h"

namespace strata::rpc {

// The memory that a parsed request of `method` takes beyond the size
// of `message`. An empty comparison, for example, has two bytes on the wire and
// about 80 in memory. Returns 0 if it is too little to matter, or the method is
// null or not one of the API.
uint64_t ParseCost(const GrpcMethod* method, std::string_view message);

}  // namespace strata::rpc
