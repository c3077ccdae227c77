#pragma once

#include <map>
#include <string>
#include <vector>

#include "cmd/daemon/flags/bootstrap_flags.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/flags/values.h"
#include "server/options.h"

namespace strata::daemon {

using server::HttpOptions;

// The server's options, and those that only the program needs.
struct StratadOptions : server::ServerOptions {
  LogOptions log;
  // The URLs to listen on, as given.
  std::vector<std::string> listen_client_urls;
  std::vector<std::string> listen_client_http_urls = {};
  std::vector<std::string> listen_metrics_urls = {};
  std::vector<std::string> listen_peer_urls;
  std::string compaction_mode = "periodic";
  std::string compaction_retention = "0";
  // A libpq connection string, which may contain a password; empty: none.
  std::string replication_url = {};
  std::string replication_name = "strata";
  std::string notify_socket = {};  // systemd's NOTIFY_SOCKET
  // Logged once the logger is open.
  std::vector<std::string> warnings;
};

// What a command line asks for: to serve, to check, or to print and exit.
struct CommandLine {
  bool serve = false;
  bool check = false;      // --check-config: only validate `options`
  StratadOptions options;  // if `serve` or `check`
  int exit_code = 0;       // if not
  std::string output;      // for stdout
  std::string error;       // for stderr
};

// Parses etcd's flags (-name x, --name x, --name=x) and, for flags not given,
// its variables (ETCD_NAME=x). As in etcd, an unknown flag or invalid value
// exits 2, an invalid variable exits 1, and an unknown ETCD_ variable is a
// warning. With --config-file all else is ignored, and an invalid file exits 1;
// what etcd ignores in the file, such as an unknown key, is a warning. But to
// ignore a protected setting (protected_flags.h) exits 1.
// `arguments` excludes the program's name.
CommandLine ParseCommandLine(const std::vector<std::string>& arguments,
                             const std::map<std::string, std::string>& env);

}  // namespace strata::daemon
