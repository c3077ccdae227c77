#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

class TlsContext;

struct FetchRequest {
  std::string url = {};  // "http://10.0.0.1:2380": scheme, host and port
  std::string method = "GET";
  std::string path = {};  // "/raft/probing"
  std::vector<HttpRequest::Header> headers = {};
  std::string body = {};
  // The body follows through Fetch::Write, in chunks.
  bool streams_body = false;
  // Uses a new connection and closes it afterwards: for long transfers, which
  // should not occupy the pool. Implied by streams_body.
  bool own_connection = false;
  // May be sent again if a kept connection turns out to be closed. Implied by
  // the method GET.
  bool idempotent = false;
  // For resolving the host and connecting the socket.
  Duration connect_timeout = std::chrono::seconds(2);
  // For each other wait: for a free connection of the pool, for the TLS
  // handshake, and for the next byte in or out.
  Duration idle_timeout = std::chrono::seconds(5);
  // FetchWhole fails if the response's body is longer.
  size_t max_response_bytes = 4 << 20;
  // The Host header. Empty: the host and port of `url`.
  std::string host = {};
};

// Receives a response. Calls are serialized on the client's thread, and none
// follows OnDone.
class FetchHandler {
 public:
  virtual ~FetchHandler() = default;
  // Gets the status and headers; the body is empty. Returning false cancels.
  virtual bool OnHead(const HttpResponse& head) = 0;
  // Gets a borrowed piece of the body. Returning false cancels.
  virtual bool OnBody(std::string_view bytes) = 0;
  // OK if the response is complete. NotFound if the connection was refused.
  virtual void OnDone(const Status& status) = 0;
};

// A request in flight. Thread-safe.
class Fetch {
 public:
  virtual ~Fetch() = default;
  // OnDone follows, unless the client is stopped.
  virtual void Cancel() = 0;
  // Appends to a streamed body. Blocks while too much is unsent, so it must not
  // be called on the client's thread.
  virtual Status Write(std::string_view bytes) = 0;
  virtual void EndBody() = 0;
};

// Makes HTTP/1.1 requests on one thread, and keeps connections for later ones
// (connection_pool.h). Thread-safe.
class HttpClient {
 public:
  // `tls` is for https URLs, and outlives the client. It may be null if there
  // are none.
  static std::unique_ptr<HttpClient> New(
      const std::string& name, TlsContext* tls = nullptr,
      ThreadPriority priority = ThreadPriority::kNormal);
  // Stops. REQUIRES: not on the client's thread
  virtual ~HttpClient() = default;

  virtual std::shared_ptr<Fetch> Start(
      FetchRequest request, std::shared_ptr<FetchHandler> handler) = 0;
  // On the client's thread.
  virtual void Post(std::function<void()> function) = 0;
  virtual void After(Duration delay, std::function<void()> function) = 0;
  virtual Time Now() const = 0;
  // Blocks until no handler or function is running or will run.
  virtual void Stop() = 0;
};

// Fetches a small response into memory. `done` is called once on the client's
// thread, or never if the client is stopped.
std::shared_ptr<Fetch> FetchWhole(
    HttpClient* client, FetchRequest request,
    std::function<void(StatusOr<HttpResponse>)> done);

// The same, from the first of `urls` that responds.
void FetchFromAny(HttpClient* client, std::vector<std::string> urls,
                  FetchRequest request,
                  const std::function<void(StatusOr<HttpResponse>)>& done);

// Like FetchWhole, but blocks.
StatusOr<HttpResponse> FetchAndWait(HttpClient* client, FetchRequest request);

}  // namespace strata::rpc
