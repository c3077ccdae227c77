#ifndef STRATA_RPC_HTTP_TEXT_H_
#define STRATA_RPC_HTTP_TEXT_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/http/handler.h"

// The small change of HTTP: paths, queries, dates, and the answers a Go server
// gives in plain text.
namespace strata::rpc {

// Splits "/a%20b?c=d", or "http://host/a?c=d", into path and query; false if it
// is neither.
bool SplitTarget(std::string_view target, HttpRequest* request);

// The values of `name` in a query such as "exclude=NOSPACE&verbose", decoded,
// in their order; a name without '=' has the empty value.
std::vector<std::string> QueryValues(std::string_view query,
                                     std::string_view name);

// "Sun, 06 Nov 1994 08:49:37 GMT", of nanoseconds since 1970.
std::string HttpDate(int64_t wall_now);

// Whether a response with this status has no body, whatever it says.
bool HasNoBody(int status);

// The header that says that a body is not to be guessed at.
HttpRequest::Header PlainText();
HttpRequest::Header NoSniff();

// A refusal in text, with a newline at its end.
HttpResponse TextError(int status, std::string_view text);
// "404 page not found"
HttpResponse PageNotFound();
// 301 to a decoded path on this server; `query` as it came.
HttpResponse MovedTo(std::string_view method, std::string_view path,
                     std::string_view query);
// "/health" for "//health" and "/x/../health"; a '/' at the end stays.
std::string CleanPath(std::string_view path);
// What a request of another method than GET is answered; none for a GET.
std::optional<HttpResponse> RefuseAllButGet(const HttpRequest& request);
// A route that refuses other methods in that way.
HttpRoute GetRoute(
    std::string path,
    std::function<void(const HttpRequest&, const HttpReply&)> serve);

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_TEXT_H_
