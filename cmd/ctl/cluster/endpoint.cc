#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"
#include "cmd/ctl/cluster/endpoints.h"
#include "cmd/ctl/cluster/health.h"
#include "cmd/ctl/cluster/survivors.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "extras/archive/standby/status_field.h"
#include "node/stats/status_extension.h"

namespace strata::ctl {
namespace {

line::Outcome Health(Context& context, bool cluster) {
  ASSIGN_OR_RETURN(const auto endpoints, Endpoints(context, cluster));
  ASSIGN_OR_RETURN(const auto healths, CheckHealth(context, endpoints));
  RETURN_IF_ERROR(context.output->Health(healths));
  for (const EndpointHealth& one : healths) {
    if (!one.error.empty()) return UnavailableError("unhealthy cluster");
  }
  return {};
}

// Scripts that call this program as etcdctl get only etcd's errors.
StatusOr<etcdserverpb::StatusResponse> ExtendedStatus(
    Context& context, const std::string& endpoint, bool strata_version,
    std::set<std::string>* warnings, std::vector<std::string>* steps) {
  constexpr std::string_view kMethod = "/etcdserverpb.Maintenance/Status";
  std::string request;
  if (strata_version) {
    wire::AppendUint(&request, node::StatusExtension::kVersionField, 1);
  }
  ASSIGN_OR_RETURN(const std::string bytes,
                   context.CallBytes(kMethod, request, {.endpoint = endpoint}));
  ASSIGN_OR_RETURN(auto status,
                   ParseResponse<etcdserverpb::StatusResponse>(kMethod, bytes));
  const auto extension = node::StatusExtension::Of(bytes);
  if (strata_version) {
    status.set_version(
        extension.version.empty() ? "unknown" : Printable(extension.version));
  }
  if (context.program == "etcdctl") return status;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == archive::kArchiveErrorField) {
      status.add_errors(std::string(field.bytes));
    }
  }
  warnings->insert(extension.warnings.begin(), extension.warnings.end());
  for (const std::string& step : extension.steps) {
    steps->push_back(
        Format("{} is {}", endpoint, Printable(step, step.size())));
  }
  return status;
}

// Without a quorum, a login and the list of members fail too.
void ExplainStatuses(Context& context,
                     const std::vector<EndpointStatus>& statuses,
                     bool needed_quorum) {
  if (context.program == "etcdctl") return;
  std::vector<std::string> suspects;
  for (const auto& [endpoint, status] : statuses) {
    if (status.leader() != 0) return;
    suspects.push_back(endpoint);
  }
  if (statuses.empty() && needed_quorum) suspects = context.client.endpoints;
  ReportLostQuorum(context, suspects);
}

line::Outcome Statuses(Context& context, bool cluster, bool strata_version) {
  auto listed = Endpoints(context, cluster);
  if (!listed.ok()) ExplainStatuses(context, {}, /*needed_quorum=*/true);
  ASSIGN_OR_RETURN(const auto endpoints, std::move(listed));
  std::vector<EndpointStatus> statuses;
  std::set<std::string> warnings;  // several members report the same
  std::vector<std::string> steps;
  for (const std::string& endpoint : endpoints) {
    const auto answer =
        ExtendedStatus(context, endpoint, strata_version, &warnings, &steps);
    if (answer.ok()) {
      statuses.push_back({endpoint, *answer});
    } else {
      *context.err << "Failed to get the status of endpoint " << endpoint
                   << " (" << answer.status().message() << ")\n";
    }
  }
  RETURN_IF_ERROR(context.output->Statuses(statuses));
  context.out->flush();
  for (const std::string& step : steps) *context.err << step << "\n";
  for (const std::string& warning : warnings) {
    *context.err << "Warning: " << Printable(warning, warning.size()) << "\n";
  }
  ExplainStatuses(context, statuses, !context.client.user.empty());
  const bool all = statuses.size() == endpoints.size();
  return line::Outcome::Silently(
      static_cast<int>(all ? line::Exit::kOk : line::Exit::kError));
}

line::Outcome HashKv(Context& context, bool cluster, int64_t revision) {
  ASSIGN_OR_RETURN(const auto endpoints, Endpoints(context, cluster));
  etcdserverpb::HashKVRequest request;
  request.set_revision(revision);
  std::vector<EndpointHashKv> hashes;
  Status last_error;
  for (const std::string& endpoint : endpoints) {
    const auto answer = Call<etcdserverpb::HashKVResponse>(
        context, "/etcdserverpb.Maintenance/HashKV", request,
        {.endpoint = endpoint});
    if (answer.ok()) {
      hashes.push_back({endpoint, *answer});
    } else {
      last_error = answer.status();
      *context.err << "Failed to get the hash of endpoint " << endpoint << " ("
                   << last_error.message() << ")\n";
    }
  }
  RETURN_IF_ERROR(context.output->HashKv(hashes));
  return last_error;
}

}  // namespace

void AddEndpoint(Command* root) {
  Command* const endpoint =
      root->Add("endpoint <command>", "Queries the state of individual members",
                Group::kCluster);
  const auto cluster = std::make_shared<bool>(false);
  const auto revision = std::make_shared<int64_t>(0);
  AddClusterFlag(cluster.get(), &endpoint->flags);
  Command* const health =
      endpoint->Add("health", "Checks each endpoint's health and latency");
  health->notes =
      "Exits with status 1 if an endpoint is unhealthy. Example\n"
      "  endpoint health --cluster";
  health->run = [cluster](Context& context) {
    return Health(context, *cluster);
  };
  Command* const status = endpoint->Add(
      "status", "Shows each endpoint's version, database size and raft status");
  const auto strata_version = std::make_shared<bool>(false);
  status->flags.Add("strata-version", strata_version.get(),
                    "Show Strata's version instead of etcd's; unknown for "
                    "etcd, and for Strata up to 1.1.0");
  status->notes =
      "The errors include a standby's lag, and why archiving fails. Example\n"
      "  endpoint status --cluster -w table";
  status->run = [cluster, strata_version](Context& context) {
    return Statuses(context, *cluster, *strata_version);
  };
  Command* const hashkv = endpoint->Add(
      "hashkv", "Prints the hash of each endpoint's key-value history");
  hashkv->flags.Add("rev", revision.get(),
                    "Hash up to this revision (0: each member's latest)");
  hashkv->notes =
      "Different hashes at the same revision mean inconsistent data. Example\n"
      "  endpoint hashkv --cluster --rev 1200";
  hashkv->run = [cluster, revision](Context& context) {
    return HashKv(context, *cluster, *revision);
  };
}

}  // namespace strata::ctl
