#include "rpc/proxy/http_paths.h"

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "rpc/http/text.h"
#include "rpc/net/endpoint.h"
#include "rpc/proto/rpc.pb.h"
#include "rpc/proxy/cluster/terms.h"

namespace strata::proxy {
namespace {

constexpr Duration kHealthTimeout = std::chrono::seconds(1);

HttpResponse Metrics(std::string text) {
  return {.status = 200,
          .headers = {{"Content-Type", "text/plain; version=0.0.4"}},
          .body = std::move(text)};
}

}  // namespace

std::vector<HttpRoute> HttpPaths::Routes() {
  const auto health = [this](const HttpRequest&, const HttpReply& reply) {
    ServeHealth(reply);
  };
  return {GetRoute("/health", health), GetRoute("/proxy/health", health),
          GetRoute("/metrics",
                   [this](const HttpRequest&, const HttpReply& reply) {
                     ServeMemberMetrics(reply);
                   }),
          GetRoute("/proxy/metrics",
                   [this](const HttpRequest&, const HttpReply& reply) {
                     reply(Metrics(metrics_()));
                   })};
}

void HttpPaths::ServeHealth(const HttpReply& reply) const {
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  client::CallTerms terms = TermsFor("");
  terms.timeout = kHealthTimeout;
  terms.is_read = true;
  channel_->Call(
      "/etcdserverpb.KV/Range", request.SerializeAsString(), terms,
      [reply](const StatusOr<std::string>& answer) {
        // A cluster that asks who we are lives: nobody may read without a name.
        const bool well = answer.ok() || !IsPassing(answer.status());
        const nlohmann::json body = {
            {"health", well ? "true" : "false"},
            {"reason", well ? "" : "GET ERROR:" + answer.status().message()}};
        reply(well ? HttpResponse{.status = 200,
                                  .headers = {PlainText()},
                                  .body = body.dump()}
                   : TextError(503, body.dump()));
      });
}

void HttpPaths::ServeMemberMetrics(const HttpReply& reply) const {
  const std::vector<std::string> endpoints = channel_->endpoints();
  const auto member =
      ParseEndpoint(endpoints.empty() ? "" : endpoints.front(), /*tls=*/false);
  if (!member.ok()) return reply(TextError(500, "Internal server error"));
  FetchWhole(http_.get(), {.url = member->Url(), .path = "/metrics"},
             [reply](StatusOr<HttpResponse> answer) {
               reply(answer.ok() ? Metrics(std::move(answer->body))
                                 : TextError(500, "Internal server error"));
             });
}

}  // namespace strata::proxy
