#include "bench/cluster/member_metrics.h"

#include <algorithm>
#include <cstdlib>
#include <numeric>

#include "base/format.h"
#include "rpc/channel/http2_connector.h"
#include "rpc/net/endpoint.h"

namespace strata::bench {
namespace {

// The value of the metric `name` in each page; empty if a page lacks it.
std::vector<double> MetricIn(const std::vector<std::string>& pages,
                             const std::string& name) {
  constexpr double kLargest = 1e18;
  const std::string label = Format("\n{} ", name);
  std::vector<double> values;
  for (const std::string& page : pages) {
    const size_t at = page.find(label);
    if (at == std::string::npos) return {};
    const double value = std::strtod(page.c_str() + at + label.size(), nullptr);
    if (!(value >= 0 && value < kLargest)) return {};
    values.push_back(value);
  }
  return values;
}

std::optional<uint64_t> LargestOf(const std::vector<double>& values) {
  if (values.empty()) return std::nullopt;
  return static_cast<uint64_t>(std::ranges::max(values));
}

}  // namespace

StatusOr<std::unique_ptr<MemberMetrics>> MemberMetrics::New(
    const ClientOptions& options) {
  auto metrics = std::make_unique<MemberMetrics>();
  for (const std::string& name : options.endpoints) {
    ASSIGN_OR_RETURN(const rpc::Endpoint endpoint,
                     rpc::ParseEndpoint(name, !options.tls.empty()));
    metrics->urls_.push_back(endpoint.Url());
    if (endpoint.tls && metrics->tls_ == nullptr) {
      ASSIGN_OR_RETURN(metrics->tls_,
                       rpc::TlsContext::Make(client::ToTlsOptions(options.tls),
                                             options.env, options.logger));
    }
  }
  metrics->client_ = rpc::HttpClient::New("metrics", metrics->tls_.get());
  return metrics;
}

MemberMetrics::Values MemberMetrics::Read() {
  std::vector<std::string> pages;
  for (const std::string& url : urls_) {
    auto page =
        rpc::FetchAndWait(client_.get(), {.url = url, .path = "/metrics"});
    if (!page.ok()) return {};
    pages.push_back(std::move(page->body));
  }
  Values values;
  const auto cpu = MetricIn(pages, "process_cpu_seconds_total");
  if (!cpu.empty()) {
    values.usage.cpu_seconds = std::accumulate(cpu.begin(), cpu.end(), 0.0);
  }
  values.usage.memory_bytes =
      LargestOf(MetricIn(pages, "process_resident_memory_bytes"));
  values.usage.disk_bytes =
      LargestOf(MetricIn(pages, "etcd_mvcc_db_total_size_in_bytes"));
  const auto quotas = MetricIn(pages, "etcd_server_quota_backend_bytes");
  if (!quotas.empty()) {
    values.quota_bytes = static_cast<uint64_t>(std::ranges::min(quotas));
  }
  return values;
}

}  // namespace strata::bench
