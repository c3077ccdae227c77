#include "cmd/daemon/proxy_gateway.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <utility>

#include "base/random.h"
#include "base/strings.h"
#include "cmd/daemon/flags/flag_kinds.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/proxy_endpoints.h"
#include "cmd/daemon/readiness.h"
#include "rpc/proxy/tcp_gateway.h"

namespace strata {
namespace {

struct GatewayFlags {
  GatewayFlags() : set(&warnings) {
    set.Group("Gateway");
    set.Add(
        TextFlag("listen-addr", &options.listen_address, "Where to listen."));
    Flag members = ListFlag("endpoints", &endpoints,
                            "Comma-separated endpoints of the members.");
    members.shown_default = endpoints.front();
    set.Add(std::move(members));
    set.Add(DurationFlag("retry-delay", &options.retry_delay, "1m",
                         "Delay before retrying an unreachable member."));
    AddDiscoveryFlags(&discovery, &set);
    set.Add(TextFlag("trusted-ca-file", &ca_file,
                     "CA file for verifying discovered members."));
  }

  std::vector<std::string> warnings;
  TcpGatewayOptions options;
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  DiscoveryFlags discovery;
  std::string ca_file;
  FlagSet set;
};

// Rejects an endpoint that is the gateway itself, which would loop forever.
Status CheckNotSelf(const Endpoint& endpoint, const std::string& listen_address,
                    Dns* dns) {
  const size_t colon = listen_address.rfind(':');
  if (listen_address.substr(colon + 1) != std::to_string(endpoint.port)) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto members, dns->LookupHost(endpoint.host));
  const auto own = dns->LookupHost(listen_address.substr(0, colon));
  if (!own.ok() || std::ranges::find_first_of(members, *own) == members.end()) {
    return Status::Ok();
  }
  return InvalidArgumentError("endpoint " + endpoint.name +
                              " is the gateway's own --listen-addr " +
                              listen_address);
}

Status ServeGateway(GatewayFlags* flags, const ProxyProcess& process,
                    Logger* logger) {
  TcpGatewayOptions* const options = &flags->options;
  options->logger = logger;
  options->random_seed = Random::SeedFromSystem();
  ASSIGN_OR_RETURN(const auto endpoints,
                   ProxyEndpoints(flags->discovery, flags->ca_file,
                                  flags->endpoints, logger));
  ASSIGN_OR_RETURN(const auto dns, NewProxyDns(flags->discovery));
  std::vector<std::string> names;
  for (const FoundEndpoint& endpoint : endpoints) {
    ASSIGN_OR_RETURN(Endpoint address,
                     ParseEndpoint(endpoint.url, /*tls=*/false));
    RETURN_IF_ERROR(CheckNotSelf(address, options->listen_address, dns.get()));
    names.push_back(address.name);
    options->endpoints.push_back(
        {.address = std::move(address), .share = endpoint.share});
  }
  ASSIGN_OR_RETURN(options->listen_address,
                   ProxyListenAddress(options->listen_address));
  ASSIGN_OR_RETURN(const std::unique_ptr<TcpGateway> gateway,
                   TcpGateway::Start(*options));
  logger->Info(
      "ready to proxy client requests",
      {{"address", options->listen_address}, {"endpoints", JoinCommas(names)}});
  NotifyReady(process.notify_socket).IgnoreError();  // best effort
  process.wait(logger);
  return Status::Ok();
}

}  // namespace

int RunGateway(const std::vector<std::string>& arguments,
               const ProxyProcess& process) {
  GatewayFlags flags;
  if (const auto exit_code =
          ParseProxyFlags("gateway", kGatewayJob, arguments, &flags.set)) {
    return *exit_code;
  }
  const auto logger = NewLogger({});
  if (!logger.ok()) {
    std::cerr << logger.status().message() << "\n";
    return EXIT_FAILURE;
  }
  const Status served = ServeGateway(&flags, process, logger->get());
  if (served.ok()) return EXIT_SUCCESS;
  std::cerr << served.message() << "\n";
  return EXIT_FAILURE;
}

}  // namespace strata
