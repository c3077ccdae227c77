#include "extras/proxy/http_paths.h"

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json/json.h"
#include "extras/proxy/cluster/call_settings.h"
#include "extras/proxy/confinement.h"
#include "node/proto/rpc.pb.h"
#include "rpc/http/text.h"
#include "rpc/net/endpoint.h"

namespace strata::proxy {
namespace {

constexpr Duration kHealthTimeout = std::chrono::seconds(1);

rpc::HttpResponse Metrics(std::string text) {
  return rpc::ContentResponse("text/plain; version=0.0.4", std::move(text));
}

}  // namespace

std::vector<rpc::HttpRoute> HttpPaths::Routes() {
  const auto health = [this](const rpc::HttpRequest&,
                             const rpc::HttpReply& reply) {
    ServeHealth(reply);
  };
  return {rpc::GetRoute("/health", health),
          rpc::GetRoute("/proxy/health", health),
          rpc::GetRoute(
              "/metrics",
              [this](const rpc::HttpRequest&, const rpc::HttpReply& reply) {
                ServeMemberMetrics(reply);
              }),
          rpc::GetRoute("/proxy/metrics", [this](const rpc::HttpRequest&,
                                                 const rpc::HttpReply& reply) {
            reply(Metrics(metrics_()));
          })};
}

void HttpPaths::ServeHealth(const rpc::HttpReply& reply) const {
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  client::CallSettings settings = SettingsFor("");
  settings.timeout = kHealthTimeout;
  channel_->Call(
      "/etcdserverpb.KV/Range", request.SerializeAsString(), settings,
      [reply](const StatusOr<std::string>& answer) {
        // An authentication error still shows that the cluster is serving.
        const bool well = answer.ok() || !IsTransient(answer.status());
        const nlohmann::json body = {
            {"health", well ? "true" : "false"},
            {"reason", well ? "" : "GET ERROR:" + answer.status().message()}};
        reply(well ? rpc::HttpResponse{.status = 200,
                                       .headers = {rpc::PlainText()},
                                       .body = DumpJson(body)}
                   : rpc::TextError(503, DumpJson(body)));
      });
}

void HttpPaths::ServeMemberMetrics(const rpc::HttpReply& reply) const {
  const std::vector<std::string> endpoints = channel_->endpoints();
  const auto member = rpc::ParseEndpoint(
      endpoints.empty() ? "" : endpoints.front(), /*tls=*/false);
  if (!member.ok()) return reply(rpc::TextError(500, "Internal server error"));
  rpc::FetchWhole(
      http_.get(), {.url = member->Url(), .path = "/metrics"},
      [reply, confined = confined_](StatusOr<rpc::HttpResponse> answer) {
        if (!answer.ok())
          return reply(rpc::TextError(500, "Internal server error"));
        reply(Metrics(confined ? ConfineMetrics(answer->body)
                               : std::move(answer->body)));
      });
}

}  // namespace strata::proxy
