#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace strata {

// Parses a decimal number of bytes with an optional unit: "4096", "8GB",
// "8 GiB", "512M", "1.5Gi". As in Kubernetes and in etcdctl's output, K, M, G,
// T and P are powers of 1000, and Ki to Pi powers of 1024. Case and the final B
// do not matter. A fraction needs a unit, and is rounded down to whole bytes.
// The result fits into an int64_t. Fails with InvalidArgument.
StatusOr<uint64_t> ParseByteSize(std::string_view text);

}  // namespace strata
