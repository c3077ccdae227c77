#include "cmd/daemon/proxy_commands.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "cmd/daemon/flags/flag_kinds.h"
#include "cmd/daemon/proxy_gateway.h"
#include "cmd/daemon/proxy_grpc.h"

namespace strata {
namespace {

struct ProxyCommand {
  std::string_view name;
  std::string_view job;
  int (*run)(const std::vector<std::string>& arguments,
             const ProxyProcess& process);
};

constexpr ProxyCommand kCommands[] = {
    {"gateway", kGatewayJob, RunGateway},
    {"grpc-proxy", kGrpcProxyJob, RunGrpcProxy},
};

const ProxyCommand* Find(std::string_view name) {
  const auto* const found =
      std::ranges::find(kCommands, name, &ProxyCommand::name);
  return found == std::end(kCommands) ? nullptr : found;
}

bool AsksForHelp(const std::string& argument) {
  return argument == "-h" || argument == "--help" || argument == "-help";
}

}  // namespace

bool IsProxyCommand(const std::vector<std::string>& arguments) {
  return !arguments.empty() && Find(arguments[0]) != nullptr;
}

int RunProxyCommand(const std::vector<std::string>& arguments,
                    const ProxyProcess& process) {
  const ProxyCommand& command = *Find(arguments[0]);
  if (arguments.size() > 1 && arguments[1] == "start") {
    return command.run({arguments.begin() + 2, arguments.end()}, process);
  }
  std::cout << command.job << "\n\nUsage:\n\n  stratad " << command.name
            << " start [flags]\n\nSee 'stratad " << command.name
            << " start --help'.\n";
  return EXIT_SUCCESS;
}

std::optional<int> ParseProxyFlags(std::string_view command,
                                   std::string_view job,
                                   const std::vector<std::string>& arguments,
                                   FlagSet* flags) {
  for (const std::string& argument : arguments) {
    if (!AsksForHelp(argument)) continue;
    std::cout << job << "\n\nUsage:\n\n  stratad " << command
              << " start [flags]\n"
              << flags->Help();
    return EXIT_SUCCESS;
  }
  const FlagError error = flags->ParseArguments(arguments);
  if (error.exit_code == 0) return std::nullopt;
  std::cerr << error.text << "\nSee 'stratad " << command
            << " start --help'.\n";
  return EXIT_FAILURE;
}

void AddDiscoveryFlags(DiscoveryFlags* target, FlagSet* flags) {
  flags->Add(TextFlag("discovery-srv", &target->domain,
                      "DNS domain whose SRV records name the members, instead "
                      "of --endpoints."));
  flags->Add(TextFlag("discovery-srv-name", &target->suffix,
                      "Suffix after _etcd-client- in the SRV record names."));
  flags->Add(SwitchFlag("insecure-discovery", &target->insecure,
                        "Also use members that show no certificate for the "
                        "domain."));
  flags->Add(TextFlag("discovery-dns-servers", &target->dns_servers,
                      "Strata's own: DNS servers for SRV discovery, as "
                      "host:port,...; the system's if not given."));
}

}  // namespace strata
