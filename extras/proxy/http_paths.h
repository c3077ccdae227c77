#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "rpc/channel/channel.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"
#include "rpc/net/tls.h"

namespace strata::proxy {

// The plain HTTP paths of grpc-proxy. /health checks the cluster and /metrics
// is fetched from a member; /proxy/health and /proxy/metrics describe the
// proxy. Thread-safe; outlives its routes.
class HttpPaths {
 public:
  // `metrics` renders the proxy's metrics. `tls` may be null if no member uses
  // https. If `confined`, /metrics names no prefix and no caller. All pointers
  // outlive this object.
  HttpPaths(client::Channel* channel, rpc::TlsContext* tls,
            std::function<std::string()> metrics, bool confined)
      : channel_(channel),
        metrics_(std::move(metrics)),
        confined_(confined),
        http_(rpc::HttpClient::New("member-metrics", tls)) {}

  std::vector<rpc::HttpRoute> Routes();

 private:
  void ServeHealth(const rpc::HttpReply& reply) const;
  void ServeMemberMetrics(const rpc::HttpReply& reply) const;

  client::Channel* const channel_;
  const std::function<std::string()> metrics_;
  const bool confined_;
  const std::unique_ptr<rpc::HttpClient> http_;
};

}  // namespace strata::proxy
