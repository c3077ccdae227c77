#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/http/handler.h"

// HTTP helpers: paths, queries, dates, and a Go server's plain-text responses.
namespace strata::rpc {

// Splits "/a%20b?c=d", or "http://host/a?c=d", into path and query; false if it
// is neither.
bool SplitTarget(std::string_view target, HttpRequest* request);

// The values of `name` in a query such as "exclude=NOSPACE&verbose", decoded,
// in their order; a name without '=' has the empty value.
std::vector<std::string> QueryValues(std::string_view query,
                                     std::string_view name);

// Formats nanoseconds since 1970 as "Sun, 06 Nov 1994 08:49:37 GMT".
std::string HttpDate(int64_t wall_now);

// Whether a response with this status has no body, regardless of its headers.
bool HasNoBody(int status);

// The headers of a plain-text body whose type must not be sniffed.
HttpRequest::Header PlainText();
HttpRequest::Header NoSniff();

// A 200 response with this Content-Type.
HttpResponse ContentResponse(std::string type, std::string body);
HttpResponse JsonResponse(std::string body);

// A plain-text error response, with a trailing newline.
HttpResponse TextError(int status, std::string_view text);
// "404 page not found"
HttpResponse PageNotFound();
// A 405 response that names the `allowed` method.
HttpResponse MethodNotAllowed(std::string_view allowed);
// A 301 redirect to a decoded path on this server; `query` is not decoded.
HttpResponse MovedTo(std::string_view method, std::string_view path,
                     std::string_view query);
// "/health" for "//health" and "/x/../health"; a '/' at the end stays.
std::string CleanPath(std::string_view path);
// Returns the error response for any method but GET; nullopt for a GET.
std::optional<HttpResponse> RefuseAllButGet(const HttpRequest& request);
// A route that refuses other methods in that way.
HttpRoute GetRoute(
    std::string path,
    std::function<void(const HttpRequest&, const HttpReply&)> serve);

}  // namespace strata::rpc
