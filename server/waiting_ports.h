#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"
#include "rpc/port_mux.h"
#include "server/options.h"

namespace strata::server {

// Tells probes and clients that a member without an open node is alive, but not
// ready, and why.
class WaitingPorts {
 public:
  // What gRPC clients get at ServerOptions::client_urls.
  enum class Grpc {
    kNoConnection,  // so that they use another member, and no call fails
    kUnavailable,   // with the reason
  };

  // `metrics` is the body of /metrics, and `reason` is in the response to any
  // other request but /livez. Both are called on other threads.
  WaitingPorts(const ServerOptions* options,
               std::function<std::string()> reason,
               std::function<std::string()> metrics);
  ~WaitingPorts();

  // Call at most once.
  Status Listen(const std::vector<ListenUrl>& urls, Grpc grpc,
                rpc::TlsContext* tls, Logger* logger);

 private:
  const ServerOptions* const options_;
  const std::function<std::string()> reason_;
  rpc::IoThread thread_{"waiting"};
  std::unique_ptr<rpc::HttpServer> server_;
  std::unique_ptr<rpc::GrpcServer> grpc_;  // null: kNoConnection
  std::unique_ptr<rpc::PortMux> mux_;
};

}  // namespace strata::server
