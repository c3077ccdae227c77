#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// gzip (RFC 1952), as HTTP and gRPC compress with it.
namespace strata::rpc {

std::string GzipCompress(std::string_view bytes);

// Returns at most `max_bytes` + 1 bytes; the extra byte means that the limit is
// exceeded. Uses no more memory than that, whatever size `bytes` claims. Errors
// match those of a Go server.
StatusOr<std::string> GzipDecompress(std::string_view bytes,
                                     uint64_t max_bytes);

// Returns the uncompressed size in the trailer, modulo 2^32; 0 if `bytes` is
// not gzip.
uint32_t GzipClaimedSize(std::string_view bytes);

}  // namespace strata::rpc
