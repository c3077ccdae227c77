#pragma once

#include <cstdint>
#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "cmd/ctl/contexts.h"
#include "cmd/ctl/line.h"
#include "strata/client_options.h"

// The global flags, interpreted as etcdctl does.
namespace strata::ctl {

using Variables = std::map<std::string, std::string>;

struct Settings {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  std::string write_out = "simple";
  bool hex = false;
  bool debug = false;
  std::string release = "3.7";
  std::string context = {};

  Duration dial_timeout = std::chrono::seconds(2);
  Duration command_timeout = std::chrono::seconds(5);
  Duration keepalive_time = std::chrono::seconds(2);
  Duration keepalive_timeout = std::chrono::seconds(6);
  uint64_t max_request_bytes = 0;
  uint64_t max_recv_bytes = 0;

  std::string cacert = {};
  std::string cert = {};
  std::string key = {};
  bool insecure_transport = true;
  bool insecure_skip_tls_verify = false;

  std::string user = {};
  std::string password = {};
  std::string token = {};

  std::string discovery_srv = {};
  std::string discovery_srv_name = {};
  bool insecure_discovery = true;
};

// The settings outlive the flags.
void AddGlobalFlags(Settings* settings, Flags* flags);

// Returns "ETCDCTL_WRITE_OUT" for "write-out".
std::string VariableOf(const std::string& flag);

// Set the flags that were not on the command line from their variables, or else
// from the current context. An empty variable counts as unset.
Status SetFromVariables(const Variables& variables, Flags* flags);
Status SetFromContext(const ContextsFile& file, const std::string& name,
                      Flags* flags);

// Converts the settings to client options, without any I/O.
ClientOptions ClientOptionsOf(const Settings& settings);
// Returns the endpoints of --discovery-srv from DNS. Unless they are allowed,
// those without TLS are omitted, with a warning on `err`.
StatusOr<std::vector<std::string>> DiscoverEndpoints(const Settings& settings,
                                                     std::ostream* err);

}  // namespace strata::ctl
