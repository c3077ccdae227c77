#include "extras/console/prefix_route.h"

#include <utility>

#include "base/base64.h"
#include "extras/console/answer.h"
#include "node/limits/tenants/tenants.h"
#include "rpc/gateway/codes.h"

namespace strata::console {
namespace {

Json DescribePrefix(const node::PrefixUsage& usage) {
  return {{"prefix", EncodeBase64(usage.prefix)},
          {"keys", usage.keys},
          {"bytes", usage.live_bytes},
          {"history_bytes", usage.history_bytes},
          {"used_bytes", usage.used_bytes()},
          {"estimated", usage.estimated}};
}

Json DescribePrefixes(node::UsageReport report) {
  Json largest = Json::array();
  for (const auto& usage : report.largest) {
    largest.push_back(DescribePrefix(usage));
    largest.back()["kept_bytes"] = usage.kept_bytes;
  }
  Json limited = Json::array();
  for (const node::PrefixUsage& usage : report.limited) {
    const node::PrefixLimit limit = report.limits.prefixes[usage.prefix];
    limited.push_back(DescribePrefix(usage));
    limited.back().update({{"max_bytes", limit.bytes},
                           {"max_keys", limit.keys},
                           {"report_only", limit.report_only},
                           {"exceeded", usage.exceeded}});
  }
  Json callers = Json::array();
  for (const auto& [caller, limit] : report.limits.callers) {
    callers.push_back(
        {{"caller", caller},
         {"requests_per_second", limit.requests_per_second},
         {"written_bytes_per_second", limit.written_bytes_per_second},
         {"read_bytes_per_second", limit.read_bytes_per_second},
         {"watchers", limit.watchers},
         {"leases", limit.leases},
         {"report_only", limit.report_only}});
  }
  return {{"prefixes", std::move(largest)},
          {"limited", std::move(limited)},
          {"caller_limits", std::move(callers)}};
}

}  // namespace

rpc::HttpRoute PrefixRoute(node::Node* node) {
  return RoleRoute(
      "/console/prefixes", Role::kRoot, node,
      [node](const rpc::HttpRequest&, const node::KeptCredentials& caller,
             const rpc::HttpReply& reply) {
        node->tenants()->Measure([node, caller,
                                  reply](StatusOr<node::UsageReport> report) {
          // The caller may have lost the role during the scan.
          const Status status = report.ok()
                                    ? node->auth()->CheckRoot(caller.view())
                                    : report.status();
          reply(status.ok() ? JsonAnswer(DescribePrefixes(*std::move(report)))
                            : rpc::GatewayError(status, node->level()));
        });
      });
}

}  // namespace strata::console
