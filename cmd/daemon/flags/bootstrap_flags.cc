#include "cmd/daemon/flags/bootstrap_flags.h"

#include <algorithm>

#include "cmd/daemon/flags/values.h"

namespace strata::daemon {

void AddBootstrapFlags(BootstrapFlags* target, line::Flags* flags) {
  discovery::DiscoveryOptions* const v3 = &target->discovery;
  flags->Add("discovery-srv", &target->srv_domain,
             "DNS domain whose SRV records name the members of a new "
             "cluster. Without --peer-trusted-ca-file, their "
             "certificates must match this domain during bootstrap.");
  flags->Add("discovery-srv-name", &target->srv_name,
             "Suffix after _etcd-server- in the SRV record names.");
  flags->Add("discovery-dns-servers", &target->dns_servers,
             "Strata only: DNS servers for SRV discovery, as host:port,... "
             "(default: the system's).");
  flags->Add("discovery-token", &v3->token,
             "Token under which a new cluster's members register in "
             "the discovery cluster.");
  AddList("discovery-endpoints", &v3->endpoints,
          "Endpoints of the discovery cluster.", flags);
  flags->Add("discovery-dial-timeout", &v3->dial_timeout,
             "Timeout for connecting to the discovery cluster.");
  flags->Add("discovery-request-timeout", &v3->request_timeout,
             "Timeout for a discovery request.");
  flags->Add("discovery-keepalive-time", &v3->keepalive_time,
             "Interval between pings of the discovery cluster.");
  flags->Add("discovery-keepalive-timeout", &v3->keepalive_timeout,
             "Time to wait for the discovery cluster's ping "
             "response before disconnecting.");
  flags->Add("discovery-insecure-transport", &v3->insecure_transport,
             "Connect to the discovery cluster without TLS.");
  flags->Add(
      "discovery-insecure-skip-tls-verify", &v3->insecure_skip_tls_verify,
      "Do not verify the discovery cluster's certificate; for tests only.");
  flags->Add("discovery-cert", &v3->cert,
             "Client certificate for the discovery cluster, in PEM.");
  flags->Add("discovery-key", &v3->key, "Private key of --discovery-cert.");
  flags->Add("discovery-cacert", &v3->cacert,
             "CA file for verifying the discovery cluster.");
  flags->Add("discovery-user", &v3->user,
             "name[:password] for the discovery cluster.");
  flags->Add("discovery-password", &v3->password,
             "The password, if it is not in --discovery-user.");
}

Status CheckBootstrap(const BootstrapFlags& given, bool initial_cluster_given) {
  if (given.discovery.token.empty() == given.by_discovery()) {
    return InvalidArgumentError(
        "both --discovery-token and --discovery-endpoints must be set");
  }
  if (std::ranges::any_of(given.discovery.endpoints,
                          [](const auto& one) { return one.empty(); })) {
    return InvalidArgumentError(
        "--discovery-endpoints must not contain empty endpoints");
  }
  const int ways = (initial_cluster_given ? 1 : 0) +
                   (given.srv_domain.empty() ? 0 : 1) +
                   (given.by_discovery() ? 1 : 0);
  if (ways > 1) {
    return InvalidArgumentError(
        "multiple discovery or bootstrap flags are set. Choose one of "
        "\"initial-cluster\", \"discovery\", \"discovery-endpoints\" or "
        "\"discovery-srv\"");
  }
  if (!given.discovery.password.empty() && given.discovery.user.empty()) {
    return InvalidArgumentError("--discovery-password needs --discovery-user");
  }
  return Status::Ok();
}

}  // namespace strata::daemon
