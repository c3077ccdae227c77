#include "cmd/ctl/cluster/survivors.h"

#include <algorithm>
#include <ostream>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "cmd/ctl/live/patience.h"

namespace strata::ctl {
namespace {

std::string_view WithoutScheme(std::string_view url) {
  const size_t at = url.find("://");
  return at == std::string_view::npos ? url : url.substr(at + 3);
}

bool AreOfOneCluster(const Survivor& a, const Survivor& b) {
  if (a.data && b.data &&
      node::LineagesDiffer(a.data->lineage, b.data->lineage))
    return false;
  return a.cluster == b.cluster &&
         (a.history == b.history || a.history == 0 || b.history == 0);
}

std::string DataText(const Survivor& survivor) {
  return Format("{} has {}", survivor.name,
                survivor.data ? survivor.data->Text()
                              : Format("revision {}", survivor.revision));
}

// Adds the client URLs of the members that `survivor` is connected to. Stored
// URLs of other members may lead to the cluster that it was copied from.
void AddConnected(const Survivor& survivor,
                  std::vector<std::string>* endpoints) {
  for (const snapshot::MemberRecord& member : survivor.members) {
    if (std::ranges::count(survivor.connected, member.id) == 0) continue;
    for (const std::string& url : member.client_urls) {
      if (std::ranges::count(*endpoints, WithoutScheme(url), WithoutScheme) ==
          0) {
        endpoints->push_back(url);
      }
    }
  }
}

}  // namespace

StatusOr<Survivor> CallRecover(Context& context, const std::string& endpoint,
                               node::rejoin::RecoverRequest request) {
  RETURN_IF_ERROR(context.channel().status());  // prompts for the password
  request.user = context.client.user;
  request.password = context.client.password;
  client::CallSettings settings{.retry = request.id.empty(),
                                .endpoint = endpoint};
  if (!request.user.empty()) settings.as = client::CallSettings::As::kNobody;
  ASSIGN_OR_RETURN(const std::string text,
                   context.CallBytes(node::rejoin::kRecoverMethod,
                                     Encode(request), settings));
  ASSIGN_OR_RETURN(auto state, node::rejoin::DecodeSurvivor(text));
  return Survivor{std::move(state), endpoint};
}

StatusOr<std::vector<Survivor>> FindSurvivors(Context& context) {
  RETURN_IF_ERROR(context.channel().status());
  std::vector<std::string> endpoints = context.client.endpoints;
  std::vector<Survivor> found;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    StatusOr<Survivor> survivor = CallRecover(context, endpoints[i]);
    // A member that refuses the user may have the best log.
    if (IsRefusal(survivor.status())) return survivor.status();
    if (survivor.status().code() == Code::kUnimplemented) {
      return FailedPreconditionError(
          Format("{} runs etcd, an older Strata, or has no peer port; stop it, "
                 "or use --force-new-cluster (docs/recovery.md)",
                 endpoints[i]));
    }
    if (!survivor.ok()) {
      *context.err << "Warning: no response from " << endpoints[i] << " ("
                   << survivor.status().message() << ")\n";
      continue;
    }
    for (const Survivor& other : found) {
      if (AreOfOneCluster(other, *survivor)) continue;
      return FailedPreconditionError(Format(
          "{} and {} belong to different clusters; pass the members of only "
          "one. {}, and {}",
          other.endpoint, endpoints[i], DataText(other), DataText(*survivor)));
    }
    if (std::ranges::count(found, survivor->id, &Survivor::id) > 0) continue;
    AddConnected(*survivor, &endpoints);
    found.push_back(*std::move(survivor));
  }
  if (found.empty()) {
    return UnavailableError(
        "no member responds; start those that still have their data, with "
        "their usual flags. If there is none, restore a backup "
        "(docs/recovery.md)");
  }
  // As in an election, a later term beats a longer log.
  std::ranges::sort(found, [](const Survivor& a, const Survivor& b) {
    return std::tie(b.last_term, b.last_index, a.name) <
           std::tie(a.last_term, a.last_index, b.name);
  });
  return found;
}

void ReportLostQuorum(Context& context,
                      const std::vector<std::string>& endpoints) {
  for (const std::string& endpoint : endpoints) {
    const StatusOr<Survivor> survivor = CallRecover(context, endpoint);
    if (IsRefusal(survivor.status())) return;
    if (!survivor.ok() || survivor->lost_quorum.empty()) continue;
    context.out->flush();
    *context.err << "Warning: " << survivor->lost_quorum << "\n";
    return;
  }
}

}  // namespace strata::ctl
