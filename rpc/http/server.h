#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "node/limits/load/budget.h"
#include "rpc/http/handler.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/listener.h"
#include "rpc/net/socket.h"

namespace strata::rpc {

struct HttpServerOptions {
  // The limit on the request line and headers; 431 if exceeded.
  uint64_t max_head_bytes = 64 << 10;
  // From the start of the connection, or the first byte of a later request, to
  // the end of the headers; 408 if exceeded.
  Duration head_timeout = std::chrono::seconds(10);
  // Between two requests.
  Duration idle_timeout = std::chrono::minutes(5);
  // For the next piece of a body, until the response has begun; 408 if
  // exceeded.
  Duration body_timeout = std::chrono::seconds(30);
  // A client that reads nothing for this long is disconnected; sooner if the
  // budget is low (StallGuard).
  Duration write_timeout = std::chrono::seconds(60);
  // The unsent bytes per connection at which Writable() becomes false.
  uint64_t write_buffer_bytes = 1 << 20;
  // The budget that unsent output is charged to; may be null.
  std::shared_ptr<node::Budget> budget = nullptr;
};

// The routes, for another transport of exchanges (HTTP/2).
struct HttpSite {
  IoThread* thread;  // calls the handlers
  const std::vector<HttpRoute>* routes;
};

// Takes the connections that speak HTTP/2.
class Http2Server {
 public:
  virtual ~Http2Server() = default;
  // Serves a connection from its first byte on. Requests that are not gRPC are
  // served from `http`, which may be null.
  virtual void Adopt(std::unique_ptr<Socket> socket, ConnectionInfo info,
                     const HttpSite* http) = 0;
};

// The HTTP/1.1 transport for the exchanges of rpc/http/handler.h. Its options
// bound everything except a handler's duration. A path without a route gets
// 404; rejecting a method (405) is up to the handler.
//
// Connections are assigned to the server's threads round-robin. A handler is
// called on its connection's thread, and so must not block. With several
// threads, different exchanges run concurrently.
class HttpServer {
 public:
  // `threads`, at least one, must outlive the server.
  static std::unique_ptr<HttpServer> New(const std::vector<IoThread*>& threads,
                                         std::vector<HttpRoute> routes,
                                         const HttpServerOptions& options = {});
  static std::unique_ptr<HttpServer> New(IoThread* thread,
                                         std::vector<HttpRoute> routes,
                                         const HttpServerOptions& options = {});
  virtual ~HttpServer() = default;  // REQUIRES: Shutdown has returned

  // Listens on an address as Listener::Open takes it, without TLS. Returns the
  // port. Not on the server's threads.
  virtual StatusOr<int> Listen(const std::string& address,
                               const ListenOptions& options) = 0;

  // Serves an established connection. Any thread, before Shutdown is called.
  virtual void Adopt(std::unique_ptr<Socket> socket, ConnectionInfo info) = 0;

  // The site for one HTTP/2 connection, valid as long as the server lives. Any
  // thread.
  virtual const HttpSite* NextSite() = 0;

  // Stops accepting connections and requests, and aborts streamed responses.
  // Other exchanges get `grace` to finish. No handler is called after it has
  // returned. Not on the server's threads.
  virtual void Shutdown(Duration grace) = 0;
};

}  // namespace strata::rpc
