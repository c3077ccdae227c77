#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/combining_loop.h"
#include "base/status.h"
#include "node/node.h"
#include "raft/shell/transport.h"
#include "rpc/api/unary.h"
#include "server/options.h"

namespace strata::archive {
class Service;  // extras/archive/writer/service.h
}

namespace strata::server {

// The features that the owner of a Server adds to it. Thread-safe, and outlives
// the Server.
class ServerExtension {
 public:
  virtual ~ServerExtension() = default;
  // Called just before the node is opened.
  virtual void Configure(node::NodeOptions* node,
                         node::NodeDeps* world) const = 0;
  // Adds or wraps methods of the client API.
  virtual void Extend(node::Node* node,
                      std::vector<rpc::UnaryMethod>* methods) const = 0;
  // The check "standby" of /readyz, or null.
  virtual std::function<Status()> StandbyCheck() const = 0;
  virtual std::string MetricsText() const = 0;
};

// An open node, and the loops that it runs on.
struct OpenNode {
  node::Node* node = nullptr;
  CombiningLoop* loop = nullptr;
  Loop* flusher = nullptr;
  Loop* watch_feeder = nullptr;
  const raft::Transport* transport = nullptr;  // null: single-node
  archive::Service* archive = nullptr;         // null: none
};

// How a Server reports to its owner. The first three are required.
struct ServerHooks {
  Logger* logger = Logger::Null();
  // Sleeps while Start waits for other members; returns true to give up.
  std::function<bool(Duration)> pause = nullptr;
  // The node cannot continue. Called on any thread, perhaps more than once. It
  // must not block or call Stop.
  std::function<void(const Status&)> on_fatal = nullptr;
  // Called by Start before any port is served. An error fails the start.
  std::function<Status(const OpenNode&)> on_open = nullptr;
  // Called after each on_open, before the node is stopped. The node must not be
  // used once it returns.
  std::function<void()> on_close = nullptr;
  // Called once, on any thread, when the member can serve all calls.
  std::function<void()> on_ready = nullptr;
  std::function<void(const Status&)> after_flush = nullptr;  // see NodeDeps
  const ServerExtension* extension = nullptr;
  Logger* archive_logger = nullptr;  // null: `logger`
  // Gets a thread-safe function that reopens the audit log, and null before
  // that log is closed. Any thread.
  std::function<void(std::function<void()>)> on_audit_log = nullptr;
};

// Returns the error, if any, with which Start would refuse the options for the
// archive, a restore, a recovery or the audit log, or for this data directory.
Status CheckArchive(const ServerOptions& options, Logger* logger);

// One running member: its node, threads, peer port and client ports. Both
// stratad and strata::Member run it. It has no global state, so a process may
// run several, or start another on the directory and ports of a stopped one.
// Used by one thread at a time.
class Server {
 public:
  // Opens the directory, and returns once all ports listen.
  static StatusOr<std::unique_ptr<Server>> Start(ServerOptions options,
                                                 ServerHooks hooks);
  virtual ~Server() = default;  // stops

  // Lets requests in flight finish, and releases the ports and the directory.
  // Later calls do nothing. Must not be called from a hook.
  virtual Status Stop() = 0;
};

}  // namespace strata::server
