#include <set>
#include <string>
#include <vector>

#include "base/cli/strings.h"
#include "cmd/daemon/flags/auth_flags.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

// A comma-separated set.
std::set<std::string> ParseNames(const std::string& value) {
  const std::vector<std::string> names = text::ParseList(value);
  return {names.begin(), names.end()};
}

void AddAuditFlags(AuditOptions* audit, line::Flags* flags) {
  flags->Add(
      "audit-log", &audit->path,
      "Strata only: file to which clients' calls are appended as JSON lines.");
  flags->AddCustom(
      "audit-log-level", "admin",
      "Strata only: admin records logins, refusals and administration; writes "
      "adds changes of keys and leases; all adds reads.",
      line::Store(&audit->level,
                  OneOf<AuditLevel>({{"admin", AuditLevel::kAdmin},
                                     {"writes", AuditLevel::kWrites},
                                     {"all", AuditLevel::kAll}})));
  flags->AddSize("audit-log-max-bytes", &audit->max_bytes,
                 "Strata only: size at which the audit log is rotated.");
  flags->Add("audit-log-max-backups", &audit->max_backups,
             "Strata only: rotated audit logs to keep, from 1 to 1000.");
}

}  // namespace

void AddGrpcFlags(rpc::GrpcServerOptions* grpc, line::Flags* flags) {
  flags->AddSize("max-request-bytes", &grpc->max_request_bytes,
                 "Maximum request size in bytes.");
  flags->Add("max-concurrent-streams", &grpc->max_concurrent_streams,
             "Maximum concurrent streams per connection.");
  flags->Add("grpc-keepalive-min-time", &grpc->keepalive_min_time,
             "Minimum interval between a client's pings; clients that ping "
             "more often are disconnected.");
  flags
      ->Add("grpc-keepalive-interval", &grpc->keepalive_interval,
            "Interval between pings to clients (0: never).")
      ->shown_default = "2h";
  flags->Add("grpc-keepalive-timeout", &grpc->keepalive_timeout,
             "Time to wait for a ping response before disconnecting.");
  flags
      ->AddSize("grpc-memory-bytes", &grpc->memory_bytes,
                "Strata only: memory limit for gRPC and JSON requests and "
                "responses. One response may use three quarters of it, and a "
                "JSON response counts four times its size (0: no limit).")
      ->shown_default = "a quarter of the memory limit";
  flags->Add("grpc-threads", &grpc->threads,
             "Strata only: request threads (default: one per two CPU cores).");
  flags->Add("idle-poll-time", &grpc->idle_poll_time,
             "Strata only: how long two threads busy-poll after a request "
             "before they sleep (0: never). Uses idle CPU time to lower a "
             "single client's latency.");
}

void AddSecurityFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Security");
  AddTlsFlags("", &options->client_tls, flags);
  AddTlsFlags("peer-", &options->peer_tls, flags);
  AddSharedTlsFlags(&options->tls, flags);
  AddAuthFlags(&options->node.auth, flags);
  AddAuditFlags(&options->audit, flags);
}

void AddHttpFlags(StratadOptions* options, line::Flags* flags) {
  HttpOptions* const http = &options->http;
  flags->Group("HTTP");
  flags->Add("enable-grpc-gateway", &http->gateway,
             "Serve the JSON API and the web console at /console.");
  flags->Add("console-writes", &http->console_writes,
             "Strata only: allow the web console to change keys and leases.");
  flags->AddCustom("cors", "",
                   "Comma-separated origins of other sites whose pages may "
                   "send requests (*: all, which is etcd's default).",
                   line::Store(&http->access.origins, ParseNames));
  flags->AddCustom("host-whitelist", "",
                   "Comma-separated host names accepted from clients without "
                   "TLS (*: all). If empty, all are accepted, except that a "
                   "browser on this machine must not use a name with a domain.",
                   line::Store(&http->access.hosts, ParseNames));
  flags->Group("Monitoring");
  AddWord("metrics", &options->handling_times, "basic",
          {{"basic", false}, {"extensive", true}},
          "basic, or extensive to add the grpc_server_handling_seconds latency "
          "histograms to /metrics.",
          &options->warnings, flags);
  for (const char* name :
       {"warning-apply-duration", "experimental-warning-apply-duration"}) {
    flags->Add(name, &options->node.warning_apply_duration,
               "Log applies and reads that take longer than this (0: never).");
  }
  for (const char* name : {"warning-unary-request-duration",
                           "experimental-warning-unary-request-duration"}) {
    flags->Add(name, &options->warning_unary_duration,
               "Log unary requests that take longer than this (0: never).");
  }
}

}  // namespace strata::daemon
