#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/cli/command.h"
#include "base/logger.h"

// `stratad gateway start` and `stratad grpc-proxy start`, which run in front of
// a cluster rather than as a member.
namespace strata::daemon {

// The services that the process provides to a proxy command.
struct ProxyProcess {
  std::string notify_socket = {};  // systemd's NOTIFY_SOCKET
  // Blocks until the process should exit.
  std::function<void(Logger*)> wait;
};

// Whether `arguments`, without the program's name, are one of these commands.
bool IsProxyCommand(const std::vector<std::string>& arguments);

// Serves until told to stop, and returns the exit code.
// REQUIRES: IsProxyCommand(arguments)
int RunProxyCommand(const std::vector<std::string>& arguments,
                    const ProxyProcess& process);

using ProxyCommand = line::CommandOf<const ProxyProcess>;

// Each gives its `start` command the flags and the action.
void DefineGateway(ProxyCommand* start);
void DefineGrpcProxy(ProxyCommand* start);

// --discovery-srv and related flags, which both commands have.
struct DiscoveryFlags {
  std::string domain = {};
  std::string suffix = {};
  std::string dns_servers = {};
  bool insecure = false;
};
void AddDiscoveryFlags(DiscoveryFlags* target, line::Flags* flags);

}  // namespace strata::daemon
