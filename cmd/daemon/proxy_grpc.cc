#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include "base/env.h"
#include "base/format.h"
#include "base/memory.h"
#include "base/posix/cpu_quota.h"
#include "base/strings.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/notify.h"
#include "cmd/daemon/proxy_commands.h"
#include "cmd/daemon/proxy_endpoints.h"
#include "extras/proxy/grpc_proxy.h"
#include "node/common/layout.h"
#include "rpc/channel/http2_connector.h"
#include "rpc/channel/login.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/net/tls.h"

namespace strata::daemon {
namespace {

// Calls that have not ended this long after the signal are canceled.
constexpr Duration kProxyGrace = std::chrono::seconds(10);

struct GrpcProxyFlags {
  explicit GrpcProxyFlags(line::Flags* flags);

  void AddServing();
  void AddCluster();
  void AddTls();
  void AddIgnored();

  line::Flags& set;
  proxy::GrpcProxyOptions options;
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  std::string sync_user;
  DiscoveryFlags discovery;
  std::string metrics_url;
  std::string data_dir = "default.proxy";
  Duration dial_keepalive_time{};
  Duration dial_keepalive_timeout{};
  bool debug = false;
  TlsFlags tls;
  SharedTlsFlags shared_tls;
  std::string leasing_prefix;
  std::array<bool, 3> ignored = {};
};

GrpcProxyFlags::GrpcProxyFlags(line::Flags* flags) : set(*flags) {
  options.advertise.address = options.listen_address;
  options.grpc.threads = std::max(1, UsableCores() / 2);
  options.grpc.memory_bytes = AvailableMemoryBytes() / 4;
  options.cluster.max_answer_bytes = INT32_MAX;
  AddServing();
  AddCluster();
  AddTls();
  AddIgnored();
}

void GrpcProxyFlags::AddServing() {
  rpc::GrpcServerOptions* const grpc = &options.grpc;
  set.Group("Clients");
  set.Add("listen-addr", &options.listen_address, "Address to listen on.");
  set.Add("advertise-client-url", &options.advertise.address,
          "Address returned as the member list, so that clients keep using the "
          "proxy (empty: the real members).");
  set.Add("resolver-prefix", &options.advertise.prefix,
          "Key prefix under which proxies register, so that clients "
          "learn of all of them.");
  set.Add("resolver-ttl", &options.advertise.ttl_seconds,
          "TTL of a proxy's registration, in seconds.");
  set.Add(
      "namespace", &options.key_prefix,
      "Prefix added to all keys, invisible to clients. Calls that concern the "
      "whole cluster are then refused.");
  set.Add("metrics-addr", &metrics_url,
          "Additional URL that serves /metrics and /health.");
  set.AddSize("max-send-bytes", &grpc->max_request_bytes,
              "Maximum request size in bytes.");
  set.AddSize("max-recv-bytes", &options.cluster.max_answer_bytes,
              "Maximum response size in bytes.");
  set.Add("max-concurrent-streams", &grpc->max_concurrent_streams,
          "Maximum concurrent streams per connection.");
  set.Add("grpc-keepalive-min-time", &grpc->keepalive_min_time,
          "Minimum interval between a client's pings; clients that ping more "
          "often are disconnected.");
  set.Add("grpc-keepalive-interval", &grpc->keepalive_interval,
          "Interval between pings to clients (0: never).");
  set.Add("grpc-keepalive-timeout", &grpc->keepalive_timeout,
          "Time to wait for a ping response before disconnecting.");
  set.Add("debug", &debug, "Enable debug logging.");
}

void GrpcProxyFlags::AddCluster() {
  set.Group("Cluster");
  set.Add("endpoints", &endpoints, "Comma-separated endpoints of the members.");
  set.Add("endpoints-auto-sync-interval", &options.sync_interval,
          "Interval at which endpoints are refreshed from the member list (0: "
          "never).");
  set.Add("endpoints-auto-sync-user", &sync_user,
          "name:password for that refresh, if authentication is enabled. The "
          "user needs no role; client requests never use it.");
  AddDiscoveryFlags(&discovery, &set);
  set.Add("dial-keepalive-time", &dial_keepalive_time,
          "Idle time before a member is pinged (0: 10s, which is "
          "also the minimum).");
  set.Add("dial-keepalive-timeout", &dial_keepalive_timeout,
          "Time to wait for a member's ping response; 3s if not given.");
  set.Add("experimental-serializable-ordering", &options.ordered_reads,
          "Serializable reads never go back to an older revision.");
}

void GrpcProxyFlags::AddTls() {
  ClientTlsOptions* const members = &options.cluster.tls;
  set.Group("TLS to the members");
  set.Add("cert", &members->cert_file,
          "Certificate presented to the members. It must have no common name, "
          "which they could treat as a user name.");
  set.Add("key", &members->key_file, "Private key of --cert.");
  set.Add("cacert", &members->ca_file, "CA file for verifying the members.");
  set.Add("insecure-skip-tls-verify", &members->trust_any_server,
          "Do not verify members' certificates; for tests only.");
  set.Group("TLS to the clients");
  set.Add("cert-file", &tls.options.cert_file,
          "Certificate presented to clients.");
  set.Add("key-file", &tls.options.key_file, "Private key of --cert-file.");
  set.Add("trusted-ca-file", &tls.options.trusted_ca_file,
          "Require client certificates signed by this CA.");
  set.Add("client-crl-file", &tls.options.crl_file,
          "Certificate revocation list.");
  set.Add("auto-tls", &tls.auto_tls, "Generate a self-signed certificate.");
  set.Add("data-dir", &data_dir, "Directory for --auto-tls files.");
  set.Add("self-signed-cert-validity", &shared_tls.self_signed_years,
          "Validity of the --auto-tls certificate, in years.");
  set.Add("listen-cipher-suites", &shared_tls.cipher_suites,
          "Comma-separated TLS 1.2 cipher suites, by their Go names.");
  set.Add("tls-min-version", &shared_tls.min_version,
          "Minimum TLS version: TLS1.2 or TLS1.3.");
  set.Add("tls-max-version", &shared_tls.max_version,
          "Maximum TLS version: TLS1.2 or TLS1.3.");
}

void GrpcProxyFlags::AddIgnored() {
  set.Group("Ignored flags, accepted for etcd compatibility");
  set.Add("enable-pprof", &ignored[0],
          "Go runtime profiles are not supported.");
  set.Add("permit-without-stream", &ignored[1], "Members are always pinged.");
  set.Add("experimental-enable-grpc-logging", &ignored[2],
          "Request counts are in /proxy/metrics.");
  set.Add("experimental-leasing-prefix", &leasing_prefix,
          "Linearizable reads always go to the cluster. Do not run this proxy "
          "together with etcd proxies that use this flag: they would miss its "
          "writes.");
}

// Validates the flags, with etcd's error messages.
Status CheckFlags(const GrpcProxyFlags& flags) {
  const proxy::AdvertiseOptions& advertise = flags.options.advertise;
  if (!advertise.prefix.empty() && advertise.ttl_seconds < 1) {
    return InvalidArgumentError(
        Format("invalid resolver-ttl {}", advertise.ttl_seconds));
  }
  if (advertise.prefix.empty() && advertise.ttl_seconds > 0) {
    return InvalidArgumentError("invalid resolver-prefix \"\"");
  }
  if (!advertise.prefix.empty() && advertise.address.empty()) {
    return InvalidArgumentError("invalid advertise-client-url \"\"");
  }
  // A shell variable that is not set must not expose all keys.
  if (flags.set.Given("namespace") && flags.options.key_prefix.empty()) {
    return InvalidArgumentError(
        "--namespace is empty; name the prefix, or omit the flag to serve all "
        "keys");
  }
  const rpc::TlsOptions& tls = flags.tls.options;
  if (!tls.crl_file.empty() && tls.trusted_ca_file.empty()) {
    return InvalidArgumentError(
        "--client-crl-file has no effect, because the proxy asks for no "
        "certificate; set --trusted-ca-file");
  }
  const std::string& cert = flags.options.cluster.tls.cert_file;
  if (cert.empty()) return Status::Ok();
  // Members would authenticate every client of the proxy as that name.
  ASSIGN_OR_RETURN(const std::string name,
                   rpc::ReadCommonName(Env::Posix(), cert));
  if (name.empty()) return Status::Ok();
  return InvalidArgumentError(
      Format("cert has non empty Common Name ({}): {}", name, cert));
}

// Fills in the members' endpoints and the connection options.
Status CompleteCluster(GrpcProxyFlags* flags, Logger* logger) {
  ClientOptions* const cluster = &flags->options.cluster;
  ASSIGN_OR_RETURN(const auto found,
                   ProxyEndpoints(flags->discovery, cluster->tls.ca_file,
                                  flags->endpoints, logger));
  cluster->endpoints.clear();
  for (const proxy::FoundEndpoint& endpoint : found) {
    cluster->endpoints.push_back(endpoint.url);
  }
  cluster->user = flags->sync_user;
  if (!cluster->user.empty() &&
      (!client::SplitUser(cluster) || cluster->user.empty())) {
    return InvalidArgumentError(
        "--endpoints-auto-sync-user must have the form name:password");
  }
  if (flags->dial_keepalive_time > Duration::zero()) {
    cluster->keepalive_time = flags->dial_keepalive_time;
  }
  if (flags->set.Given("dial-keepalive-timeout")) {
    cluster->keepalive_timeout = flags->dial_keepalive_timeout;
  }
  cluster->logger = logger;
  return Status::Ok();
}

// The URLs to listen on. The first uses TLS if TLS is configured.
StatusOr<std::vector<ListenUrl>> ListenUrls(const GrpcProxyFlags& flags) {
  std::vector<ListenUrl> urls(1);
  ASSIGN_OR_RETURN(urls[0].address,
                   ProxyListenAddress(flags.options.listen_address));
  urls[0].tls = !flags.tls.options.empty() || flags.tls.auto_tls ||
                !flags.tls.options.trusted_ca_file.empty();
  urls[0].url = (urls[0].tls ? "https://" : "http://") + urls[0].address;
  if (!flags.metrics_url.empty()) {
    ASSIGN_OR_RETURN(ListenUrl url, ParseListenUrl(flags.metrics_url));
    urls.push_back(std::move(url));
  }
  return urls;
}

Status ServeGrpcProxy(GrpcProxyFlags* flags, const ProxyProcess& process,
                      Logger* logger) {
  proxy::GrpcProxyOptions* const options = &flags->options;
  options->logger = logger;
  std::array<char, 256> host = {};
  gethostname(host.data(), host.size() - 1);
  options->advertise.host_name = host.data();
  if (options->grpc.max_concurrent_streams == 0) {
    options->grpc.max_concurrent_streams = UINT32_MAX;
  }
  RETURN_IF_ERROR(CheckFlags(*flags));
  RETURN_IF_ERROR(CompleteCluster(flags, logger));
  std::vector<std::string> warnings;
  RETURN_IF_ERROR(ChooseCipherSuites(&flags->shared_tls, &warnings));
  for (const std::string& warning : warnings) logger->Warn(warning);
  RETURN_IF_ERROR(CompleteTls(flags->shared_tls, &flags->tls));
  ASSIGN_OR_RETURN(const std::vector<ListenUrl> urls, ListenUrls(*flags));
  const auto clock = NewThreadedLoop("clock");
  ASSIGN_OR_RETURN(
      const std::unique_ptr<rpc::TlsContext> tls,
      server::OpenTls(flags->tls, flags->shared_tls, urls,
                      node::layout::FixturesOf(flags->data_dir, "proxy"),
                      Env::Posix(), clock->WallNow(), logger));
  ASSIGN_OR_RETURN(
      const std::unique_ptr<rpc::TlsContext> member_tls,
      rpc::TlsContext::Make(client::ToTlsOptions(options->cluster.tls),
                            Env::Posix(), logger));
  const rpc::CertificateMonitor certificates(
      clock.get(), {tls.get(), member_tls.get()}, logger);
  options->cluster_tls = member_tls.get();
  options->listen_address = urls[0].address;
  options->tls = urls[0].tls ? tls.get() : nullptr;
  if (urls.size() > 1) {
    options->metrics.push_back(
        {.address = urls[1].address, .tls = urls[1].tls ? tls.get() : nullptr});
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<proxy::GrpcProxy> proxy,
                   proxy::GrpcProxy::Start(*options));
  logger->Info("started gRPC proxy",
               {{"address", options->listen_address},
                {"endpoints", Join(options->cluster.endpoints, ",")}});
  NotifyReady(process.notify_socket).IgnoreError();  // best effort
  process.wait(logger);
  proxy->Shutdown(kProxyGrace);
  return Status::Ok();
}

}  // namespace

void DefineGrpcProxy(ProxyCommand* start) {
  const auto flags = std::make_shared<GrpcProxyFlags>(&start->flags);
  start->run = [flags](const ProxyProcess& process) -> Status {
    const LogLevel level = flags->debug ? LogLevel::kDebug : LogLevel::kInfo;
    ASSIGN_OR_RETURN(const auto logger, ServerLog::Open({.level = level}));
    return ServeGrpcProxy(flags.get(), process, logger.get());
  };
}

}  // namespace strata::daemon
