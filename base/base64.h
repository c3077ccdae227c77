#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace strata {

// Base64 (RFC 4648). Malformed input is InvalidArgument.

// Standard alphabet, padded. Decoding ignores line ends. Errors report the
// position as Go's decoder does, because clients of the gateway see them.
std::string EncodeBase64(std::string_view bytes);
StatusOr<std::string> DecodeBase64(std::string_view text);

// With "-_" for "+/" and without padding, as in JSON Web Tokens.
std::string EncodeBase64Url(std::string_view bytes);
StatusOr<std::string> DecodeBase64Url(std::string_view text);

// Either alphabet, padded or not, as Go's protojson reads bytes.
StatusOr<std::string> DecodeAnyBase64(std::string text);

}  // namespace strata
