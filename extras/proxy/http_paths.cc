#include "extras/proxy/http_paths.h"

#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/json/writer.h"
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
        JsonWriter json(JsonWriter::Escape::kNeeded);
        json.Begin('{');
        json.Name("health").Add(well ? "true" : "false");
        json.Name("reason").Add(
            well ? "" : Format("GET ERROR:{}", answer.status().message()));
        json.End('}');
        const std::string body = json.Take();
        reply(well ? rpc::HttpResponse{.status = 200,
                                       .headers = {rpc::PlainText()},
                                       .body = body}
                   : rpc::TextError(503, body));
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
