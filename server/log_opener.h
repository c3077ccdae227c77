#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/node.h"
#include "rpc/net/listener.h"
#include "rpc/net/tls.h"
#include "server/options.h"
#include "server/server.h"
#include "server/waiting_ports.h"

namespace strata::server {

// Opens the node of a server with ServerOptions::replication. A new directory
// needs the log, so this retries while the log is unreachable or refuses the
// login. Meanwhile the client ports refuse every request with the reason.
// During a long catch-up only HTTP does: etcd's gRPC clients do not repeat a
// refused write, but avoid a server that they cannot connect to. Owns the
// plug-in, so it must outlive the node.
class LogOpener {
 public:
  // All outlive this object; `tls` may be null.
  LogOpener(const ServerOptions* options, const ServerHooks* hooks,
            rpc::TlsContext* tls)
      : options_(options), hooks_(hooks), tls_(tls) {}

  // Blocks; Canceled if ServerHooks::pause gives up. `listeners` are the bound
  // client ports, which may be replaced.
  StatusOr<std::unique_ptr<node::Node>> Open(node::NodeOptions node,
                                             const node::NodeDeps& world,
                                             rpc::Listeners* listeners);

  // The log's metrics, which are 0 if `opener` is null. Any thread, after Open.
  static std::string MetricsText(const LogOpener* opener);

 private:
  using Opened = StatusOr<std::unique_ptr<node::Node>>;

  Opened OpenOnce(const node::NodeOptions& node, node::NodeDeps world);
  // On thread_. `again`: an earlier attempt has failed.
  Opened Attempt(const node::NodeOptions& node, const node::NodeDeps& world,
                 bool again);
  // Like ServerHooks::pause; serves the ports once the start has taken long.
  Status Pause(Duration duration);
  Status ServeWaitingPorts();
  Status failure() const;
  void Report(const Status& failure);

  const ServerOptions* const options_;
  const ServerHooks* const hooks_;
  rpc::TlsContext* const tls_;

  std::shared_ptr<Replication> plugin_;
  // Set during Open.
  std::unique_ptr<Loop> thread_;
  rpc::Listeners* listeners_ = nullptr;
  Time began_ = {};
  Time next_report_ = {};
  Code reported_ = Code::kOk;
  // Since when the log responds again, in the current attempt.
  std::atomic<Time> responded_ = Time::max();

  mutable Mutex mutex_;
  // Of the last attempt; OK once the next one is catching up.
  Status failure_ GUARDED_BY(mutex_);
  WaitingPorts::Grpc grpc_ = WaitingPorts::Grpc::kNoConnection;  // of ports_
  std::optional<WaitingPorts> ports_;
};

}  // namespace strata::server
