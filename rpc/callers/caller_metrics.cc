#include "rpc/callers/caller_metrics.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "rpc/callers/audit_log.h"
#include "rpc/monitor/metric_families.h"

namespace strata::rpc {
namespace {

struct CallerFamily {
  const char* name;
  const char* help;
};

// In the order of CountersOf.
constexpr CallerFamily kCallerCounters[] = {
    {"strata_caller_requests_total",
     "Calls and stream messages from each of the 30 busiest callers, and from "
     "all others."},
    {"strata_caller_received_bytes_total", "Bytes of a caller's requests."},
    {"strata_caller_written_bytes_total",
     "Bytes of a caller's admitted requests that write."},
    {"strata_caller_sent_bytes_total",
     "Bytes of the responses and events sent to a caller."},
    {"strata_caller_seconds_total",
     "Time from request to response, summed over a caller's unary calls."},
    {"strata_caller_refused_total",
     "Requests refused because their caller was over a limit, or the heaviest "
     "under overload."},
    {"strata_caller_over_limit_total",
     "Requests that were served because their caller's limit only reports."},
    {"strata_caller_delayed_total",
     "Requests that were served after waiting for their caller's rate."}};

Families::Labels LabelOf(std::string_view caller) {
  return {{"caller", Printable(caller, SIZE_MAX)}};
}

void AddHeld(const char* name, const char* help,
             uint64_t node::CallerUsage::* held,
             const std::vector<node::CallerUsage>& callers, Families* out) {
  out->Family(name, help, MetricType::kGauge);
  for (const node::CallerUsage& usage : callers) {
    out->Sample(static_cast<double>(usage.*held), LabelOf(usage.caller));
  }
}

}  // namespace

CallerMetrics::Counters CallerMetrics::CountersOf(
    const node::CallerUsage& usage) {
  return {static_cast<double>(usage.requests),
          static_cast<double>(usage.received_bytes),
          static_cast<double>(usage.written_bytes),
          static_cast<double>(usage.sent_bytes),
          std::chrono::duration<double>(usage.time).count(),
          static_cast<double>(usage.refused),
          static_cast<double>(usage.over_limit),
          static_cast<double>(usage.delayed)};
}

void CallerMetrics::UpdateOthers(const std::vector<node::CallerUsage>& all,
                                 size_t listed) {
  std::map<std::string, Counters> callers;
  Counters sum = {};
  Counters unlisted_now = {};
  Counters unlisted_before = sum_;
  for (size_t at = 0; at < all.size(); ++at) {
    const Counters& now = callers[all[at].caller] = CountersOf(all[at]);
    const Counters& before = callers_[all[at].caller];
    for (size_t i = 0; i < now.size(); ++i) {
      sum[i] += now[i];
      if (at < listed) {
        unlisted_before[i] -= before[i];
      } else {
        unlisted_now[i] += now[i];
      }
    }
  }
  for (size_t i = 0; i < others_.size(); ++i) {
    // Rounding must not make up a use.
    const double used = unlisted_now[i] - unlisted_before[i];
    if (listed < all.size() && used > 0) others_[i] += used;
  }
  callers_ = std::move(callers);
  sum_ = sum;
}

std::string CallerMetrics::Text() {
  const MutexLock lock(&mutex_);
  std::vector<node::CallerUsage> callers = ledger_->Usage(SIZE_MAX);
  const bool has_others =
      !callers.empty() && callers.back().caller == node::kOtherCallers;
  const size_t listed =
      std::min(kListedCallers, callers.size() - (has_others ? 1 : 0));
  UpdateOthers(callers, listed);
  node::CallerUsage others = {.caller = std::string(node::kOtherCallers)};
  for (; callers.size() > listed; callers.pop_back()) {
    node::AddUsage(callers.back(), &others);
  }

  Families out;
  for (size_t i = 0; i < others_.size(); ++i) {
    out.Family(kCallerCounters[i].name, kCallerCounters[i].help,
               MetricType::kCounter);
    for (const node::CallerUsage& usage : callers) {
      out.Sample(CountersOf(usage)[i], LabelOf(usage.caller));
    }
    out.Sample(others_[i], LabelOf(others.caller));
  }
  callers.push_back(std::move(others));
  AddHeld("strata_caller_watchers", "A caller's watchers on this member.",
          &node::CallerUsage::watchers, callers, &out);
  AddHeld("strata_caller_leases",
          "Leases that this member knows to belong to a caller.",
          &node::CallerUsage::leases, callers, &out);
  out.Counter("strata_audit_records_total", "Records written to the audit log.",
              audit_ == nullptr ? 0 : audit_->written());
  out.Counter("strata_audit_records_lost_total",
              "Records missing from the audit log, because its disk was slow "
              "or full, or failed.",
              audit_ == nullptr ? 0 : audit_->lost());
  return out.Text();
}

}  // namespace strata::rpc
