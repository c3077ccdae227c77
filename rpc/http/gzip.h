#ifndef STRATA_RPC_HTTP_GZIP_H_
#define STRATA_RPC_HTTP_GZIP_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

// gzip (RFC 1952), as HTTP and gRPC compress with it.
namespace strata::rpc {

std::string GzipCompress(std::string_view bytes);

// At most `max_bytes` + 1 of what was compressed: with one too many there is
// more than allowed. No more memory than that is used, whatever `bytes` claims.
// Its errors are a Go server's.
StatusOr<std::string> GzipDecompress(std::string_view bytes,
                                     uint64_t max_bytes);

// What `bytes` says at its end it is without compression, modulo 2^32; 0 if it
// is no gzip.
uint32_t GzipClaimedSize(std::string_view bytes);

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_GZIP_H_
