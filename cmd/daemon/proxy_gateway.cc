#include <algorithm>
#include <memory>
#include <utility>

#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/notify.h"
#include "cmd/daemon/proxy_commands.h"
#include "cmd/daemon/proxy_endpoints.h"
#include "extras/proxy/tcp_gateway.h"

namespace strata::daemon {
namespace {

struct GatewayFlags {
  proxy::TcpGatewayOptions options;
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  DiscoveryFlags discovery;
  std::string ca_file;
};

// Rejects an endpoint that is the gateway itself, which would loop forever.
Status CheckNotSelf(const rpc::Endpoint& endpoint,
                    const std::string& listen_address, discovery::Dns* dns) {
  const size_t colon = listen_address.rfind(':');
  if (listen_address.substr(colon + 1) != std::to_string(endpoint.port)) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto members, dns->LookupHost(endpoint.host));
  const auto own = dns->LookupHost(listen_address.substr(0, colon));
  if (!own.ok() || std::ranges::find_first_of(members, *own) == members.end()) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("endpoint {} is the gateway's own --listen-addr {}", endpoint.name,
             listen_address));
}

Status ServeGateway(GatewayFlags* flags, const ProxyProcess& process,
                    Logger* logger) {
  if (!flags->ca_file.empty() &&
      (flags->discovery.domain.empty() || flags->discovery.insecure)) {
    return InvalidArgumentError(
        "--trusted-ca-file has no effect, because the gateway verifies only "
        "members that it discovers; set --discovery-srv and "
        "--insecure-discovery=false, or remove it");
  }
  proxy::TcpGatewayOptions* const options = &flags->options;
  options->logger = logger;
  options->random_seed = Random::SeedFromSystem();
  ASSIGN_OR_RETURN(const auto endpoints,
                   ProxyEndpoints(flags->discovery, flags->ca_file,
                                  flags->endpoints, logger));
  ASSIGN_OR_RETURN(const auto dns, NewProxyDns(flags->discovery));
  std::vector<std::string> names;
  for (const proxy::FoundEndpoint& endpoint : endpoints) {
    ASSIGN_OR_RETURN(rpc::Endpoint address,
                     rpc::ParseEndpoint(endpoint.url, /*tls=*/false));
    RETURN_IF_ERROR(CheckNotSelf(address, options->listen_address, dns.get()));
    names.push_back(address.name);
    options->endpoints.push_back(
        {.address = std::move(address), .share = endpoint.share});
  }
  ASSIGN_OR_RETURN(options->listen_address,
                   ProxyListenAddress(options->listen_address));
  ASSIGN_OR_RETURN(const std::unique_ptr<proxy::TcpGateway> gateway,
                   proxy::TcpGateway::Start(*options));
  logger->Info(
      "ready to proxy client requests",
      {{"address", options->listen_address}, {"endpoints", Join(names, ",")}});
  NotifyReady(process.notify_socket).IgnoreError();  // best effort
  process.wait(logger);
  return Status::Ok();
}

}  // namespace

void DefineGateway(ProxyCommand* start) {
  const auto flags = std::make_shared<GatewayFlags>();
  line::Flags* const set = &start->flags;
  set->Add("listen-addr", &flags->options.listen_address,
           "Address to listen on.");
  set->Add("endpoints", &flags->endpoints,
           "Comma-separated endpoints of the members.");
  set->Add("retry-delay", &flags->options.retry_delay,
           "Delay before retrying an unreachable member.");
  AddDiscoveryFlags(&flags->discovery, set);
  set->Add("trusted-ca-file", &flags->ca_file,
           "CA file for verifying discovered members.");
  start->run = [flags](const ProxyProcess& process) -> Status {
    ASSIGN_OR_RETURN(const auto logger, ServerLog::Open({}));
    return ServeGateway(flags.get(), process, logger.get());
  };
}

}  // namespace strata::daemon
