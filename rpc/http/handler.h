#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// An HTTP exchange, independent of the transport, as rpc/api/stream.h is for
// gRPC calls. The JSON gateway, the plain paths (/health, /metrics) and the
// peer paths are handlers. The transport deals with sockets and TLS.
namespace strata::node {
class ConnectionBudget;  // node/limits/load/budget.h
}  // namespace strata::node

namespace strata::rpc {

// A request without its body. A value.
struct HttpRequest {
  using Header = std::pair<std::string, std::string>;

  // The first value of header `name`, in any case; null if there is none.
  const std::string* Find(std::string_view name) const;

  std::string method;  // "GET"
  std::string path;    // "/v3/kv/range": decoded, without the query
  std::string query;   // "serializable=true": not decoded
  std::vector<Header> headers;
  std::string peer;  // "127.0.0.1:34567"
  bool tls = false;
  // The common name of the client's verified certificate; empty: none.
  std::string certificate_name = {};
  // The memory account of the connection; null if there is no budget.
  std::shared_ptr<node::ConnectionBudget> account = nullptr;
};

struct HttpResponse {
  // Like HttpRequest::Find.
  const std::string* Find(std::string_view name) const;

  int status = 200;
  std::vector<HttpRequest::Header> headers = {};
  std::string body = {};
  // The handler has charged the body to the account until the exchange is over.
  // The transport then neither charges nor refuses it.
  bool prepaid = false;
};

// The response side of an exchange. Any thread. After OnDone, all methods are
// no-ops. They may run the transport, so hold no lock that a handler's
// callbacks take, except this handler's own.
class HttpSink {
 public:
  virtual ~HttpSink() = default;

  // Sends a complete response, and ends the exchange.
  virtual void Reply(HttpResponse response) = 0;

  // A streamed response is Begin, any number of Writes, and Finish. Without a
  // Content-Length header the body is chunked, and each Write is sent
  // immediately.
  virtual void Begin(int status, std::vector<HttpRequest::Header> headers) = 0;
  // Whether the write buffer has space; it fills up if the client does not
  // read. After false, OnWritable is called.
  virtual bool Writable() const = 0;
  virtual void Write(std::string bytes) = 0;
  virtual void Finish() = 0;
  // Instead of Finish: closes the connection, so that the client knows that the
  // body is incomplete.
  virtual void Abort() = 0;

  // Resumes reading the body after OnBody has returned false.
  virtual void ReadMore() = 0;
};

// Handles one exchange. Calls are serialized. OnDone is the last, after which
// the transport releases the handler.
class HttpHandler {
 public:
  virtual ~HttpHandler() = default;

  // A piece of the body, borrowed during the call. Returning false pauses
  // reading until ReadMore.
  virtual bool OnBody(std::string_view bytes) = 0;
  // The body is complete.
  virtual void OnBodyEnd() = 0;
  // The body has exceeded the route's limit. The transport sends the refusal.
  virtual void OnTooLarge() {}
  // The sink may be writable again.
  virtual void OnWritable() = 0;
  // The response is complete, or the connection was closed.
  virtual void OnDone() = 0;
};

// Handlers that discard the request's body. ReplyNow sends `response`
// immediately, ReplyAfterBody once the whole request has arrived.
std::shared_ptr<HttpHandler> ReplyNow(const std::shared_ptr<HttpSink>& sink,
                                      HttpResponse response);
std::shared_ptr<HttpHandler> ReplyAfterBody(std::shared_ptr<HttpSink> sink,
                                            HttpResponse response);

struct HttpRoute {
  std::string path;  // "/health"; a trailing '/' matches all paths below
  // Longer bodies are refused with 413, before or while they are read.
  uint64_t max_body_bytes = 0;
  // Begins an exchange. Any thread.
  std::function<std::shared_ptr<HttpHandler>(HttpRequest request,
                                             std::shared_ptr<HttpSink> sink)>
      open;
  // Called instead, if the announced length exceeds the limit. May be unset.
  std::function<void(const HttpRequest&)> too_large = nullptr;
};

// A route whose handler takes the whole body and returns a whole response.
// `reply` is called once, on any thread.
using HttpReply = std::function<void(HttpResponse)>;
HttpRoute WholeBodyRoute(
    std::string path, uint64_t max_body_bytes,
    std::function<void(HttpRequest request, std::string body, HttpReply reply)>
        serve);

// Returns the exact route for `path`, else the longest prefix route, else null.
const HttpRoute* FindRoute(const std::vector<HttpRoute>& routes,
                           std::string_view path);

}  // namespace strata::rpc
