#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "rpc/http/handler.h"

namespace strata::rpc {

// The properties of a request that its response depends on.
struct ResponseForm {
  bool http_1_0 = false;
  bool head_only = false;  // the method is HEAD
  bool close = false;      // close the connection afterwards
};

// A whole response as bytes.
std::string FormatResponse(const HttpResponse& response,
                           const ResponseForm& form, int64_t wall_now);

// Formats the headers of a streamed response. Sets `chunked` if each piece must
// be framed. Otherwise, without a length, closing the connection ends the body,
// and `form->close` is set.
std::string FormatHead(int status,
                       const std::vector<HttpRequest::Header>& headers,
                       int64_t wall_now, ResponseForm* form, bool* chunked);

std::string FormatChunk(std::string_view bytes);
inline constexpr std::string_view kLastChunk = "0\r\n\r\n";

// Returns "Not Found" for 404.
std::string_view ReasonOf(int status);

}  // namespace strata::rpc
