#include "rpc/http/access.h"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

using Headers = std::vector<HttpRequest::Header>;

// "localhost" of "localhost:2379", "::1" of "[::1]:2379".
std::string HostName(std::string_view host) {
  if (host.starts_with('[')) {
    return std::string(host.substr(1, host.find(']') - 1));
  }
  return std::string(host.substr(0, host.find(':')));
}

// Whether `origin` is "scheme://" followed by `hosts`, or by the first of them
// after several proxies. "null" never is. An origin omits the default port.
bool IsOriginOf(const std::string& origin, const std::string* hosts) {
  const size_t scheme_end = origin.find("://");
  if (hosts == nullptr || scheme_end == std::string::npos) return false;
  const std::string host = Lower(Trimmed(hosts->substr(0, hosts->find(','))));
  const std::string authority = Lower(origin.substr(scheme_end + 3));
  return host == authority ||
         host == authority + (origin.starts_with("https") ? ":443" : ":80");
}

// Whether a stranger's DNS server could resolve `name`. It cannot resolve an
// address, a name without a domain, or a name below "localhost".
bool IsPublicName(const std::string& name) {
  return name.contains('.') && !name.contains(':') &&
         name.find_first_not_of("0123456789.") != std::string::npos &&
         !Lower(name).ends_with(".localhost");
}

// Whether a browser on this machine has sent the request for a page that it got
// over plain HTTP. Browsers send Sec-Fetch-Site only over https and to local
// names, so with a public name it has come through a proxy that ends TLS.
bool IsOfLocalPlainPage(const HttpRequest& request) {
  const std::string peer = HostName(request.peer);
  if (!peer.starts_with("127.") && !peer.starts_with("::ffff:127.") &&
      peer != "::1") {
    return false;
  }
  if (const std::string* const origin = request.Find("Origin")) {
    return !origin->starts_with("https://");
  }
  const std::string* const agent = request.Find("User-Agent");
  return request.Find("Sec-Fetch-Site") == nullptr && agent != nullptr &&
         agent->starts_with("Mozilla/");
}

bool AllowsHost(const HttpAccess& access, const HttpRequest& request) {
  if (request.tls || access.hosts.contains("*")) return true;
  const std::string* const host = request.Find("Host");
  const std::string name = host == nullptr ? "" : HostName(*host);
  if (!access.hosts.empty()) return access.hosts.contains(name);
  return !IsPublicName(name) || !IsOfLocalPlainPage(request);
}

HttpResponse RefuseHost(const HttpRequest& request) {
  const std::string* const host = request.Find("Host");
  return {.status = 421,
          .headers = {PlainText(), NoSniff()},
          .body = Format("This server does not accept the host name \"{}\".\n"
                         "Add it to --host-whitelist, or use TLS. This check "
                         "prevents DNS rebinding\n"
                         "attacks (CVE-2018-5702).\n",
                         host == nullptr ? "" : HostName(*host))};
}

// The CORS headers for a request's origin; none if that is not allowed.
Headers CorsHeaders(const HttpAccess& access, const HttpRequest& request) {
  std::string origin = "*";
  if (!access.origins.contains("*")) {
    const std::string* const own = request.Find("Origin");
    if (own == nullptr || !access.origins.contains(*own)) return {};
    origin = *own;
  }
  return {
      {"Access-Control-Allow-Headers", "accept, content-type, authorization"},
      {"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
      {"Access-Control-Allow-Origin", std::move(origin)}};
}

bool IsAtOrBelow(std::string_view path, std::string_view root) {
  return !root.empty() && path.starts_with(root) &&
         (path.size() == root.size() || path[root.size()] == '/');
}

// Adds headers to every response.
class HeaderSink : public HttpSink {
 public:
  HeaderSink(Headers headers, std::shared_ptr<HttpSink> sink)
      : headers_(std::move(headers)), sink_(std::move(sink)) {}

  void Reply(HttpResponse response) override {
    Add(&response.headers);
    sink_->Reply(std::move(response));
  }
  void Begin(int status, Headers headers) override {
    Add(&headers);
    sink_->Begin(status, std::move(headers));
  }
  bool Writable() const override { return sink_->Writable(); }
  void Write(std::string bytes) override { sink_->Write(std::move(bytes)); }
  void Finish() override { sink_->Finish(); }
  void Abort() override { sink_->Abort(); }
  void ReadMore() override { sink_->ReadMore(); }

 private:
  void Add(Headers* headers) const {
    headers->insert(headers->begin(), headers_.begin(), headers_.end());
  }

  const Headers headers_;
  const std::shared_ptr<HttpSink> sink_;
};

}  // namespace

// Browsers send Sec-Fetch-Site only to https and to localhost. Elsewhere they
// send Origin with every request that can write or whose response a foreign
// page could read. A page cannot set Host, and X-Forwarded-Host only after a
// CORS preflight, which fails for another site.
bool IsFromOtherSite(const HttpRequest& request) {
  if (const std::string* const site = request.Find("Sec-Fetch-Site")) {
    return *site != "same-origin" && *site != "none";
  }
  const std::string* const origin = request.Find("Origin");
  return origin != nullptr && !IsOriginOf(*origin, request.Find("Host")) &&
         !IsOriginOf(*origin, request.Find("X-Forwarded-Host"));
}

std::vector<HttpRoute> WithAccess(HttpAccess access,
                                  std::vector<HttpRoute> routes,
                                  const std::string& no_cors_path) {
  if (FindRoute(routes, "/") == nullptr) {
    routes.push_back(
        WholeBodyRoute("/", /*max_body_bytes=*/1 << 20,
                       [](const HttpRequest&, const std::string&,
                          const HttpReply& reply) { reply(PageNotFound()); }));
  }
  const auto shared = std::make_shared<const HttpAccess>(std::move(access));
  for (HttpRoute& route : routes) {
    route.open =
        [shared, no_cors_path, is_tree = route.path.ends_with('/'),
         served = std::move(route.open)](
            HttpRequest request,
            std::shared_ptr<HttpSink> sink) -> std::shared_ptr<HttpHandler> {
      if (!AllowsHost(*shared, request)) {
        return ReplyAfterBody(std::move(sink), RefuseHost(request));
      }
      Headers cors;
      if (!IsAtOrBelow(request.path, no_cors_path)) {
        cors = CorsHeaders(*shared, request);
        // Without an Origin, another site can only link to a path.
        if (cors.empty() && request.Find("Origin") != nullptr &&
            IsFromOtherSite(request)) {
          return ReplyAfterBody(
              std::move(sink),
              TextError(403,
                        "the page of another site may not send requests here; "
                        "to allow it, list its origin in stratad's --cors"));
        }
      }
      auto with_headers =
          std::make_shared<HeaderSink>(std::move(cors), std::move(sink));
      if (request.method == "OPTIONS") {
        return ReplyAfterBody(std::move(with_headers), HttpResponse{});
      }
      // Exact routes need no path cleaning.
      if (is_tree) {
        const std::string clean = CleanPath(request.path);
        if (clean != request.path) {
          return ReplyAfterBody(std::move(with_headers),
                                MovedTo(request.method, clean, request.query));
        }
      }
      return served(std::move(request), std::move(with_headers));
    };
  }
  return routes;
}

std::vector<HttpRoute> WithoutPages(std::vector<HttpRoute> routes) {
  for (HttpRoute& route : routes) {
    route.open = [served = std::move(route.open)](
                     HttpRequest request, std::shared_ptr<HttpSink> sink) {
      if (request.Find("Origin") == nullptr) {
        return served(std::move(request), std::move(sink));
      }
      return ReplyAfterBody(
          std::move(sink),
          TextError(403,
                    "a web page may not send requests to this port; use a "
                    "member's client port, and list the page in its --cors"));
    };
  }
  return routes;
}

}  // namespace strata::rpc
