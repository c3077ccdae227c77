#include "server/bootstrap.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "node/directory/identity.h"
#include "rpc/discovery/srv_cluster.h"

namespace strata::server {
namespace {

// Timeout of one query to one DNS server.
constexpr Duration kDnsTimeout = std::chrono::seconds(2);

Status FindByDns(const BootstrapOptions& flags, node::NodeOptions* options,
                 Logger* logger) {
  ASSIGN_OR_RETURN(const auto dns,
                   discovery::Dns::New(flags.dns_servers, kDnsTimeout));
  ASSIGN_OR_RETURN(
      options->initial_cluster,
      discovery::FindSrvCluster(
          dns.get(),
          {.domain = flags.srv_domain,
           .service_suffix = flags.srv_name,
           .name = options->name,
           .advertise_peer_urls = options->initial_advertise_peer_urls},
          logger));
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(options->initial_cluster,
                                             options->initial_cluster_token));
  // Both sets of URLs lead to this member. Advertise those from DNS, because
  // the other members know no other name.
  const auto self =
      std::ranges::find(members, options->name, &snapshot::MemberRecord::name);
  if (self != members.end()) {
    options->initial_advertise_peer_urls = self->peer_urls;
  }
  return Status::Ok();
}

Status FindByDiscovery(const discovery::DiscoveryOptions& discovery,
                       const discovery::Pause& pause,
                       node::NodeOptions* options, Logger* logger) {
  std::vector<std::string> urls = options->initial_advertise_peer_urls;
  std::ranges::sort(urls);
  std::string self;
  for (const std::string& url : urls) {
    self += (self.empty() ? "" : ",") + options->name + "=" + url;
  }
  ASSIGN_OR_RETURN(const auto registry,
                   discovery::Registry::Connect(Env::Posix(), discovery));
  auto cluster = discovery::JoinByDiscovery(
      registry.get(), discovery.token,
      node::MakeMemberId(urls, discovery.token), self, pause, logger);
  if (!cluster.ok()) return cluster.status().WithContext("failed to join");
  logger->Info("discovery joined cluster successfully",
               {{"cluster", *cluster}});
  options->initial_cluster = *std::move(cluster);
  options->initial_cluster_token = discovery.token;
  return Status::Ok();
}

}  // namespace

Status FindCluster(const BootstrapOptions& flags, const discovery::Pause& pause,
                   node::NodeOptions* options, Logger* logger) {
  if (!flags.srv_domain.empty()) return FindByDns(flags, options, logger);
  if (!flags.by_discovery()) return Status::Ok();
  return FindByDiscovery(flags.discovery, pause, options, logger);
}

std::string PeerServerName(const BootstrapOptions& flags,
                           const std::string& initial_cluster,
                           const rpc::TlsOptions& tls) {
  const bool https = initial_cluster.contains("https://");
  return https && tls.trusted_ca_file.empty() ? flags.srv_domain : "";
}

}  // namespace strata::server
