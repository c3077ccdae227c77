#ifndef STRATA_MEMBER_WAITING_PORTS_H_
#define STRATA_MEMBER_WAITING_PORTS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "member/options.h"
#include "rpc/front.h"
#include "rpc/http/server.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"

namespace strata::member {

// Tells probes that a member without an open node is alive, but not ready. It
// speaks only HTTP/1, so gRPC clients fail to connect, and use another member.
class WaitingPorts {
 public:
  // `reason` is the body of /readyz and /health, and `metrics` that of
  // /metrics. Both are called on another thread.
  WaitingPorts(const ServerOptions* options,
               const std::function<std::string()>& reason,
               std::function<std::string()> metrics);
  ~WaitingPorts();

  // Call at most once.
  Status Listen(const std::vector<ListenUrl>& urls, rpc::TlsContext* tls,
                Logger* logger);

 private:
  const ServerOptions* const options_;
  rpc::IoThread thread_{"waiting"};
  std::unique_ptr<rpc::HttpServer> server_;
  std::unique_ptr<rpc::Front> front_;
};

}  // namespace strata::member

#endif  // STRATA_MEMBER_WAITING_PORTS_H_
