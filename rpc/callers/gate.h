#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "node/node.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

class AuditLog;      // rpc/callers/audit_log.h
class CallObserver;  // rpc/monitor/call_stats.h
class Admitter;      // rpc/callers/admitter.h

struct GateOptions {
  // All outlive the calls.
  node::Node* node = nullptr;
  Loop* clock = nullptr;  // runs delayed calls, and no timer after the gate
  Logger* logger = Logger::Null();
  AuditLog* audit = nullptr;         // null: none
  CallObserver* observer = nullptr;  // counts the refusals too; may be null
  uint64_t max_memtable_bytes = limits::kMemtableBytesMax;  // the node's
};

// The one place where a client's call is attributed to its caller, whether it
// comes by gRPC, the JSON gateway or the console. It charges the call to the
// node's ledger, delays it if the caller is over a rate, refuses it if that is
// not enough or the caller is the heaviest under overload, and writes the audit
// log. Thread-safe, and outlives the calls of what it has wrapped.
class CallerGate {
 public:
  explicit CallerGate(const GateOptions& options);
  ~CallerGate();

  std::vector<UnaryMethod> Wrap(std::vector<UnaryMethod> methods);
  std::vector<StreamMethod> Wrap(std::vector<StreamMethod> streams);
  // For a route that reads, without calling a wrapped method. It must do its
  // work when the body has ended.
  HttpRoute Wrap(HttpRoute route);

  // Audits a call of the method `path` that its transport has refused.
  void Refused(std::string_view path, const node::Credentials& credentials,
               const Status& why);
  // Serves the delayed calls, and delays no more. Call before the servers stop.
  void StopDelaying();

 private:
  const std::unique_ptr<Admitter> admitter_;
};

}  // namespace strata::rpc
