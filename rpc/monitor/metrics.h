#pragma once

#include <functional>
#include <string>
#include <vector>

#include "node/node.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/monitor/client_requests.h"
#include "rpc/monitor/metric_families.h"
#include "rpc/monitor/plain_http.h"
#include "rpc/peer/stats.h"

namespace strata::rpc {

class CertificateMonitor;

// A switch of --feature-gates.
struct FeatureGate {
  std::string name = {};   // "LeaseCheckpoint"
  std::string stage = {};  // "ALPHA" or "BETA"
  bool on = false;
};

// Where the metrics are read from. All sources outlive their use.
struct MetricsSources {
  node::Node* node = nullptr;
  const CallObserver* calls = nullptr;
  const ClientRequests* client_requests = nullptr;  // null: omitted
  std::function<HealthCounts()> health = nullptr;   // null: omitted
  // Returns the statistics of all other members; null if there are none.
  std::function<std::vector<peer::PeerStats>()> peers = nullptr;
  const CertificateMonitor* certificates = nullptr;  // null: omitted
  std::vector<FeatureGate> features = {};
  // Whether to report grpc_server_handling_seconds for each method, which makes
  // up nearly a third of all lines.
  bool handling_times = false;
};

// Returns all metrics in Prometheus' text format. Those of etcd that apply here
// keep etcd's names, types and labels; our own begin with strata_. There is no
// registry: each value is read where it is counted. Any thread.
std::string MetricsText(const MetricsSources& sources);

// The parts of MetricsText that need no member: call and process metrics.
void AddCalls(const CallObserver& calls, Families* out);
void AddProcess(Families* out);

}  // namespace strata::rpc
