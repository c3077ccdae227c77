#ifndef STRATA_CMD_DAEMON_FLAGS_COMMAND_LINE_H_
#define STRATA_CMD_DAEMON_FLAGS_COMMAND_LINE_H_

#include <map>
#include <string>
#include <vector>

#include "cmd/daemon/flags/bootstrap_flags.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/flags/values.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/access.h"
#include "rpc/services.h"
#include "server/node/node.h"

namespace strata::daemon {

struct HttpOptions {
  bool gateway = true;  // --enable-grpc-gateway
  bool console_writes = false;
  rpc::HttpAccess access = {};
};

struct StratadOptions {
  server::NodeOptions node;
  rpc::KvOptions kv;
  rpc::GrpcServerOptions grpc;
  HttpOptions http;
  LogOptions log;
  std::vector<std::string> command_line = {};  // verbatim, for /debug/vars
  Duration warning_unary_duration = std::chrono::milliseconds(300);
  std::vector<std::string> listen_client_urls;
  // If set, listen_client_urls serve only gRPC.
  std::vector<std::string> listen_client_http_urls = {};
  std::vector<std::string> listen_metrics_urls = {};
  std::vector<ListenUrl> client_urls = {};  // the lists above, parsed
  std::vector<ListenUrl> client_http_urls = {};
  std::vector<ListenUrl> metrics_urls = {};
  bool handling_times = false;  // in /metrics: --metrics=extensive
  TlsFlags client_tls = {};
  SharedTlsFlags tls = {};
  std::vector<std::string> listen_peer_urls;
  // Compare hashes with the other members before serving.
  bool initial_corrupt_check = false;
  // Whether to listen for other members; derived from the cluster flags.
  bool serve_peers = false;
  std::vector<ListenUrl> peer_urls;  // listen_peer_urls, parsed
  TlsFlags peer_tls = {};
  std::string compaction_mode = "periodic";
  std::string compaction_retention = "0";
  bool reuse_port = false;  // --socket-reuse-port
  // Shrink the file at startup if that frees this many megabytes; 0: never.
  uint64_t defrag_at_start_megabytes = 0;
  bool join_existing = false;  // --initial-cluster-state=existing
  BootstrapFlags bootstrap = {};
  std::string notify_socket = {};  // systemd's NOTIFY_SOCKET
  // Logged once the logger is open.
  std::vector<std::string> warnings;
};

// What a command line asks for: to serve, or to print and leave.
struct CommandLine {
  bool serve = false;
  StratadOptions options;  // if `serve`
  int exit_code = 0;       // if not
  std::string output;      // for stdout
  std::string error;       // for stderr
};

// Parses etcd's flags (-name x, --name x, --name=x) and, for flags not given,
// its variables (ETCD_NAME=x). As in etcd, an unknown flag or invalid value
// exits 2, an invalid variable exits 1, and an unknown ETCD_ variable is a
// warning. With --config-file all else is ignored, and an invalid file exits 1;
// what etcd ignores in the file, such as an unknown key, is a warning.
// `arguments` excludes the program's name.
CommandLine ParseCommandLine(const std::vector<std::string>& arguments,
                             const std::map<std::string, std::string>& env);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_FLAGS_COMMAND_LINE_H_
