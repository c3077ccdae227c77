#include "node/limits/tenants/usage.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cmd/ctl/cluster/endpoints.h"
#include "cmd/ctl/cluster/tenant_output.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/text.h"
#include "cmd/history/rules.h"
#include "node/limits/callers/ledger.h"

namespace strata::ctl {
namespace {

using node::CallerUsage;
using node::PrefixUsage;
using node::UsageReport;

// A member reads all data of the limited prefixes that have changed.
constexpr Duration kMeasureTimeout = std::chrono::minutes(1);

struct UsageFlags {
  bool all = false;
  uint64_t top = 10;
};

void AddCallerUsage(const CallerUsage& more, std::vector<CallerUsage>* all) {
  const auto sum = std::ranges::find(*all, more.caller, &CallerUsage::caller);
  if (sum == all->end()) return all->push_back(more);
  const uint64_t most_leases = std::max(sum->leases, more.leases);
  node::AddUsage(more, &*sum);
  // Each member counts all leases of a user.
  if (more.caller.starts_with(node::kUserCaller)) sum->leases = most_leases;
  if (sum->address.empty()) sum->address = more.address;
}

StatusOr<UsageReport> FetchUsage(Context& context, const std::string& endpoint,
                                 bool quick) {
  const bool waits = !quick && context.stream_timeout == Duration::zero();
  ASSIGN_OR_RETURN(
      const std::string bytes,
      CallTenants(context, node::kGetUsageMethod,
                  std::string(quick ? UsageReport::kQuickRequest : ""),
                  {.timeout = waits ? kMeasureTimeout : Duration::zero(),
                   .endpoint = endpoint}));
  return UsageReport::Decode(bytes);
}

// Adds up the members' callers. All have the same prefixes.
StatusOr<UsageReport> GatherUsage(Context& context, bool all) {
  ASSIGN_OR_RETURN(const auto endpoints, Endpoints(context, all));
  std::vector<CallerUsage> callers;
  std::map<std::string, uint64_t> exceeded;
  std::set<MemberId> seen;
  std::string first;
  for (const std::string& endpoint : endpoints) {
    const StatusOr<UsageReport> report =
        FetchUsage(context, endpoint, /*quick=*/true);
    if (!report.ok()) {
      if (first.empty() && &endpoint == &endpoints.back())
        return report.status();
      *context.err << "Without " << TenantName(endpoint) << ": "
                   << report.status().message() << "\n";
    } else if (seen.insert(report->member).second) {
      if (first.empty()) first = endpoint;
      for (const auto& each : report->callers) AddCallerUsage(each, &callers);
      for (const auto& each : report->limited)
        exceeded[each.prefix] += each.exceeded;
    }
  }
  ASSIGN_OR_RETURN(UsageReport usage,
                   FetchUsage(context, first, /*quick=*/false));
  for (PrefixUsage& each : usage.limited) each.exceeded = exceeded[each.prefix];
  std::ranges::stable_sort(
      callers, std::greater<>(), [](const CallerUsage& each) {
        return std::tuple(each.caller != node::kOtherCallers,
                          std::llround(each.requests_per_second),
                          each.watchers + each.leases, each.requests);
      });
  usage.callers = std::move(callers);
  return usage;
}

// The largest first. A limited prefix has better numbers than the survey's.
std::vector<PrefixUsage> AllPrefixes(const UsageReport& report) {
  std::vector<PrefixUsage> prefixes = report.limited;
  for (const PrefixUsage& usage : report.largest) {
    if (!report.limits.prefixes.contains(usage.prefix))
      prefixes.push_back(usage);
  }
  std::ranges::sort(prefixes, {}, &PrefixUsage::prefix);
  std::ranges::stable_sort(prefixes, std::greater<>(),
                           &PrefixUsage::used_bytes);
  return prefixes;
}

void PrintCallers(const Context& context, const UsageReport& report,
                  uint64_t top) {
  const auto bytes = [](double rate) {
    return HumanBytes(static_cast<uint64_t>(std::llround(rate)));
  };
  std::vector<Row> rows;
  for (const CallerUsage& usage : report.callers) {
    const uint64_t over = usage.refused + usage.over_limit + usage.delayed;
    if (rows.size() >= top && over == 0) continue;
    rows.push_back({TenantName(usage.caller), std::to_string(usage.requests),
                    std::to_string(std::llround(usage.requests_per_second)),
                    bytes(usage.written_bytes_per_second),
                    bytes(usage.sent_bytes_per_second),
                    DurationText(std::chrono::round<std::chrono::milliseconds>(
                        usage.time)),
                    std::to_string(usage.watchers),
                    std::to_string(usage.leases), std::to_string(over),
                    usage.address.empty() ? "-" : TenantName(usage.address)});
  }
  PrintColumns(context,
               {"CALLER", "REQUESTS", "REQUESTS/S", "WRITTEN/S", "READ/S",
                "TIME", "WATCHERS", "LEASES", "OVER", "ADDRESS"},
               rows);
  if (!rows.empty()) *context.out << "\n";
}

void PrintPrefixes(const Context& context, const UsageReport& report,
                   uint64_t top) {
  std::vector<Row> rows;
  for (const PrefixUsage& usage : AllPrefixes(report)) {
    if (rows.size() > top && usage.exceeded == 0) continue;
    const auto limit = report.limits.prefixes.find(usage.prefix);
    const bool limited = limit != report.limits.prefixes.end();
    const std::string about = usage.estimated ? "~" : "";
    rows.push_back(
        {usage.prefix.empty() ? "(all keys)" : TenantName(usage.prefix),
         std::to_string(usage.keys), about + HumanBytes(usage.live_bytes),
         about + HumanBytes(usage.history_bytes),
         about + HumanBytes(usage.used_bytes()),
         limited ? std::to_string(usage.exceeded) : "-",
         limited ? LimitText(limit->second) : "-"});
  }
  PrintColumns(context,
               {"PREFIX", "KEYS", "LIVE", "HISTORY", "USED", "OVER", "LIMIT"},
               rows);
}

// Each rule, and below it the prefixes that take most of it.
void PrintKept(const Context& context, const UsageReport& report,
               const history::KeptPrefixes& rules, uint64_t top) {
  std::vector<PrefixUsage> largest = report.largest;
  std::ranges::stable_sort(largest, std::greater<>(), &PrefixUsage::kept_bytes);
  const auto name = [](const std::string& prefix) {
    return prefix.empty() ? "(all keys)" : TenantName(prefix);
  };
  std::vector<Row> rows;
  for (const KeptPrefix& kept : rules) {
    uint64_t shown = 0;
    for (const PrefixUsage& usage : largest) {
      if (usage.kept_bytes == 0 ||
          &history::FollowedRule(rules, usage.prefix) != &kept || shown++ > top)
        continue;
      const uint64_t percent =
          100 * usage.kept_bytes / history::BudgetOf(kept.rule);
      rows.push_back({name(kept.rule.prefix), name(usage.prefix),
                      "~" + HumanBytes(usage.kept_bytes),
                      history::HasBudget(kept.rule)
                          ? std::to_string(percent) + "%"
                          : "-"});
    }
  }
  if (!rows.empty()) *context.out << "\n";
  PrintColumns(context, {"RULE", "PREFIX", "KEPT", "OF BUDGET"}, rows);
}

void AddCallerJson(const CallerUsage& usage, JsonWriter* json) {
  json->Begin('{');
  json->Name("caller").Add(TenantName(usage.caller));
  json->Name("address").Add(usage.address);
  json->Name("requests").Add(usage.requests);
  json->Name("received_bytes").Add(usage.received_bytes);
  json->Name("written_bytes").Add(usage.written_bytes);
  json->Name("sent_bytes").Add(usage.sent_bytes);
  json->Name("microseconds").Add(usage.time / std::chrono::microseconds(1));
  json->Name("requests_per_second")
      .Add(std::llround(usage.requests_per_second));
  json->Name("written_bytes_per_second")
      .Add(std::llround(usage.written_bytes_per_second));
  json->Name("sent_bytes_per_second")
      .Add(std::llround(usage.sent_bytes_per_second));
  json->Name("watchers").Add(usage.watchers);
  json->Name("leases").Add(usage.leases);
  json->Name("refused").Add(usage.refused);
  json->Name("over_limit").Add(usage.over_limit);
  json->Name("delayed").Add(usage.delayed);
  json->End('}');
}

std::string UsageJson(const UsageReport& report) {
  JsonWriter json(JsonWriter::Escape::kNeeded);
  json.Begin('{');
  json.Name("callers").Begin('[');
  for (const CallerUsage& usage : report.callers) AddCallerJson(usage, &json);
  json.End(']');
  json.Name("prefixes").Begin('[');
  for (const PrefixUsage& usage : AllPrefixes(report)) {
    json.Begin('{');
    json.Name("prefix").Add(TenantName(usage.prefix));
    json.Name("keys").Add(usage.keys);
    json.Name("live_bytes").Add(usage.live_bytes);
    json.Name("history_bytes").Add(usage.history_bytes);
    json.Name("used_bytes").Add(usage.used_bytes());
    json.Name("estimated").Add(usage.estimated);
    const auto limit = report.limits.prefixes.find(usage.prefix);
    if (limit != report.limits.prefixes.end()) {
      json.Name("exceeded").Add(usage.exceeded);
      AddLimitJson(limit->second, &json.Name("limit"));
    }
    json.End('}');
  }
  json.End(']');
  json.Name("kept").Begin('[');
  for (const PrefixUsage& usage : report.largest) {
    if (usage.kept_bytes == 0) continue;
    json.Begin('{');
    json.Name("prefix").Add(TenantName(usage.prefix));
    json.Name("bytes").Add(usage.kept_bytes);
    json.End('}');
  }
  json.End(']');
  json.End('}');
  return json.Take();
}

line::Outcome ShowUsage(Context& context, const UsageFlags& flags) {
  if (!context.arguments.empty())
    return line::Outcome::BadArguments("usage takes no arguments");
  ASSIGN_OR_RETURN(const bool as_json, IsJsonFormat(context));
  ASSIGN_OR_RETURN(const UsageReport report, GatherUsage(context, flags.all));
  if (as_json) {
    *context.out << UsageJson(report) << "\n";
    return {};
  }
  PrintCallers(context, report, flags.top);
  PrintPrefixes(context, report, flags.top);
  if (report.kept_bytes == 0) return {};
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  // Without a quorum the rest is still of use.
  if (const auto rules = db->ListKeepRules(); rules.ok())
    PrintKept(context, report, *rules, flags.top);
  return {};
}

}  // namespace

void AddUsage(Command* root) {
  const auto flags = std::make_shared<UsageFlags>();
  Command* const usage =
      root->Add("usage", "Shows the busiest callers and the largest prefixes",
                Group::kCluster);
  usage->yields_abbreviations = true;
  AddClusterFlag(&flags->all, &usage->flags);
  usage->flags.Add(
      "top", &flags->top,
      "How many of each to print, besides those over a limit; JSON has all");
  usage->notes =
      "Each member counts its own callers since its start; rates are of the "
      "last\n"
      "ten seconds. OVER counts the requests that exceeded a limit. USED is "
      "what\n"
      "a limit of bytes counts, and ~ marks an estimate. A user other than\n"
      "root sees itself, and the limited prefixes that it may read. Example\n"
      "  usage --cluster";
  usage->run = [flags](Context& context) {
    return SuggestUser(ShowUsage(context, *flags));
  };
}

}  // namespace strata::ctl
