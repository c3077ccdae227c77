#ifndef STRATA_RPC_HTTP_CLIENT_H_
#define STRATA_RPC_HTTP_CLIENT_H_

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

// What comes of a request; on the client's thread, one at a time, nothing after
// OnDone.
class FetchHandler {
 public:
  virtual ~FetchHandler() = default;
  // Its body is empty. False: cancels.
  virtual bool OnHead(const HttpResponse& head) = 0;
  // A piece of the body, borrowed. False: cancels.
  virtual bool OnBody(std::string_view bytes) = 0;
  // Ok: the response is whole. NotFound: no process listens there.
  virtual void OnDone(const Status& status) = 0;
};

// A request in flight. Thread-safe.
class Fetch {
 public:
  virtual ~Fetch() = default;
  // OnDone follows, unless the client is stopped.
  virtual void Cancel() = 0;
  // More of a streamed body. Blocks while much of it waits; not on the client's
  // thread.
  virtual Status Write(std::string_view bytes) = 0;
  virtual void EndBody() = 0;
};

// Makes HTTP/1.1 requests on one thread, and keeps connections for later ones
// (connection_pool.h). Thread-safe.
class HttpClient {
 public:
  // `tls` is for https URLs, and outlives the client; null: there are none.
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
  // No handler or function is running or will run. Blocks.
  virtual void Stop() = 0;
};

// A request whose response is small: all of it, or what went wrong. `done` is
// called once on the client's thread, or never if that is stopped.
std::shared_ptr<Fetch> FetchWhole(
    HttpClient* client, FetchRequest request,
    std::function<void(StatusOr<HttpResponse>)> done);

// The same, from the first of `urls` that responds.
void FetchFromAny(HttpClient* client, std::vector<std::string> urls,
                  FetchRequest request,
                  const std::function<void(StatusOr<HttpResponse>)>& done);

// FetchWhole, waited for.
StatusOr<HttpResponse> FetchAndWait(HttpClient* client, FetchRequest request);

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_CLIENT_H_
