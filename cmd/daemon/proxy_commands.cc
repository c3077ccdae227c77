#include "cmd/daemon/proxy_commands.h"

#include <iostream>

#include "base/cli/parse.h"
#include "base/cli/password.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/daemon/flags/command_line.h"

namespace strata::daemon {
namespace {

// Adds `name` and returns its subcommand `start`.
ProxyCommand* AddStart(ProxyCommand* root, const std::string& name,
                       const std::string& about) {
  ProxyCommand* const family = root->Add(Format("{} <command>", name), about);
  ProxyCommand* const start = family->Add("start [flags]", about);
  family->has_version_flag = start->has_version_flag = true;
  return start;
}

line::Outcome RunProxyLine(const std::vector<std::string>& words,
                           const ProxyProcess& process) {
  ProxyCommand root("stratad", "");
  root.dialect = line::Dialect::kGoFlag;
  DefineGateway(AddStart(
      &root, "gateway",
      "Forward TCP connections to the members of a cluster, round-robin."));
  DefineGrpcProxy(AddStart(
      &root, "grpc-proxy",
      "Serve the gRPC API and forward requests to the members of a cluster."));
  const line::ParsedLine parsed = Parse(&root, words);
  if (parsed.version) {
    std::cout << ParseCommandLine({"--version"}, {}).output;
    return {};
  }
  if (const auto handled = HandleUsage(parsed, &std::cout)) return *handled;
  // It may be the value of a flag, as in "--insecure-discovery false".
  if (!parsed.arguments.empty()) {
    return InvalidArgumentError(
        Format("unexpected argument {}; write a flag's value as --flag=value",
               Quoted(line::WithoutPassword(parsed.arguments.front()))));
  }
  for (const std::string& word : words) {
    if (!word.ends_with('\r')) continue;
    std::cerr << "Warning: " << Quoted(word)
              << " comes from a file with Windows line endings\n";
  }
  return static_cast<const ProxyCommand*>(parsed.command)->run(process);
}

}  // namespace

bool IsProxyCommand(const std::vector<std::string>& arguments) {
  return !arguments.empty() &&
         (arguments[0] == "gateway" || arguments[0] == "grpc-proxy");
}

int RunProxyCommand(const std::vector<std::string>& arguments,
                    const ProxyProcess& process) {
  return line::Report(RunProxyLine(arguments, process), &std::cout, &std::cerr);
}

void AddDiscoveryFlags(DiscoveryFlags* target, line::Flags* flags) {
  flags->Add("discovery-srv", &target->domain,
             "DNS domain whose SRV records name the members, instead "
             "of --endpoints.");
  flags->Add("discovery-srv-name", &target->suffix,
             "Suffix after _etcd-client- in the SRV record names.");
  flags->Add(
      "insecure-discovery", &target->insecure,
      "Accept discovered members that have no certificate for the domain.");
  flags->Add("discovery-dns-servers", &target->dns_servers,
             "Strata only: DNS servers for SRV discovery, as host:port,... "
             "(default: the system's).");
}

}  // namespace strata::daemon
