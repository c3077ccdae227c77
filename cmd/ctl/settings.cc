#include "cmd/ctl/settings.h"

#include <algorithm>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "extras/proxy/discovery.h"
#include "rpc/channel/login.h"

namespace strata::ctl {
namespace {

constexpr Duration kDnsTimeout = std::chrono::seconds(5);

bool HasScheme(const std::string& endpoint) {
  return endpoint.contains("://") || endpoint.starts_with("unix:") ||
         endpoint.starts_with("unixs:");
}

bool IsSecure(const std::string& endpoint) {
  return endpoint.starts_with("https://") || endpoint.starts_with("unixs:");
}

// etcdctl's rule for endpoints without a scheme. Skipping certificate
// verification does not imply TLS.
bool UsesTls(const Settings& settings) {
  return !settings.insecure_transport || !settings.cacert.empty() ||
         !settings.cert.empty() || !settings.key.empty() ||
         (!settings.discovery_srv.empty() && !settings.insecure_discovery);
}

void AddTlsFlags(Settings* settings, Flags* flags) {
  flags->Add("cacert", &settings->cacert,
             "CA file for verifying server certificates");
  flags->Add("cert", &settings->cert, "Client certificate file");
  flags->Add("key", &settings->key, "Client private key file");
  flags->Add("insecure-transport", &settings->insecure_transport,
             "Do not use TLS for endpoints without a scheme");
  flags->Add("insecure-skip-tls-verify", &settings->insecure_skip_tls_verify,
             "Do not verify server certificates; for tests only");
}

void AddTimeFlags(Settings* settings, Flags* flags) {
  flags->Add("dial-timeout", &settings->dial_timeout,
             "Timeout for one connection attempt (0: no limit)");
  flags->Add("command-timeout", &settings->command_timeout,
             "Timeout for one request; if set, also for snapshot save and get "
             "--stream");
  flags->Add("keepalive-time", &settings->keepalive_time,
             "Idle time before a keepalive ping");
  flags->Add("keepalive-timeout", &settings->keepalive_timeout,
             "Time to wait for a ping response before disconnecting");
}

}  // namespace

void AddGlobalFlags(Settings* settings, Flags* flags) {
  flags->Add("endpoints", &settings->endpoints,
             "Member endpoints, as URLs or host:port");
  flags->Add("context,c", &settings->context,
             "Name of a context in stratactl.yaml");
  flags->Add("write-out,w", &settings->write_out,
             {"simple", "json", "fields", "table", "protobuf", "plain"},
             "Format: simple, json, fields, table, protobuf, or plain: JSON "
             "with keys and values as text");
  flags->Add("hex", &settings->hex,
             "Print keys and values in hexadecimal, as \\x6b\\x65\\x79");
  flags->Add("user", &settings->user,
             "name[:password]; prompts for the password if it is omitted");
  flags->Add("password", &settings->password,
             "Password, if it is not in --user");
  flags->Add("auth-jwt-token", &settings->token,
             "JWT to use instead of --user and --password");
  AddTlsFlags(settings, flags);
  AddTimeFlags(settings, flags);
  flags->AddSize("max-request-bytes", &settings->max_request_bytes,
                 "Maximum request size in bytes (0: 2 MiB)");
  flags->AddSize("max-recv-bytes", &settings->max_recv_bytes,
                 "Maximum response size in bytes (0: 2 GiB)");
  flags->Add("discovery-srv,d", &settings->discovery_srv,
             "Domain whose SRV records list the endpoints");
  flags->Add("discovery-srv-name", &settings->discovery_srv_name,
             "Suffix of the service name in the SRV records");
  flags->Add("insecure-discovery", &settings->insecure_discovery,
             "Accept discovered endpoints that do not use TLS");
  flags->Add("etcdctl-release", &settings->release,
             {"3.4", "3.5", "3.6", "3.7"},
             "Match the output of this etcdctl release");
  flags->Add("debug", &settings->debug, "Log client activity to stderr");
}

std::string VariableOf(const std::string& flag) {
  return line::VariableName("ETCDCTL_",
                            flag == "etcdctl-release" ? "release" : flag);
}

Status SetFromVariables(const Variables& variables, Flags* flags) {
  for (Flag& flag : flags->all()) {
    const std::string name = VariableOf(flag.name);
    const auto found = variables.find(name);
    if (flag.given || found == variables.end() || found->second.empty()) {
      continue;
    }
    RETURN_IF_ERROR(flag.SetAsPflag(found->second).WithContext(name));
  }
  return Status::Ok();
}

Status SetFromContext(const ContextsFile& file, const std::string& name,
                      Flags* flags) {
  const NamedContext* const context = file.Find(name);
  if (context == nullptr) {
    return NotFoundError(
        Format("there is no context {} in {}", name, file.path));
  }
  const std::string where = Format("{}: context {}: ", file.path, name);
  for (const auto& [key, value] : context->flags) {
    Flag* const flag = flags->Find(key);
    if (flag == nullptr || key == "context") {
      return InvalidArgumentError(
          Format("{}{} is not a valid option{}", where, Quoted(key),
                 flag ? "" : text::DidYouMean(Lower(key), flags->Names())));
    }
    if (flag->given) continue;
    const auto on = flag->is_switch() ? text::YamlBoolean(value) : std::nullopt;
    const std::string text = !on ? value : *on ? "true" : "false";
    RETURN_IF_ERROR(flag->SetAsPflag(text).WithContext(where + key));
  }
  return Status::Ok();
}

ClientOptions ClientOptionsOf(const Settings& settings) {
  ClientOptions options;
  options.endpoints = settings.endpoints;
  options.tls = {.ca_file = settings.cacert,
                 .cert_file = settings.cert,
                 .key_file = settings.key};
  if (!settings.insecure_discovery) {
    options.tls.server_name = settings.discovery_srv;
  }
  const bool tls = UsesTls(settings);
  options.tls.trust_any_server =
      settings.insecure_skip_tls_verify &&
      (tls || std::ranges::any_of(settings.endpoints, IsSecure));
  // The client assumes https if there are any TLS options.
  for (std::string& endpoint : options.endpoints) {
    if (!HasScheme(endpoint) && tls == options.tls.empty()) {
      endpoint = (tls ? "https://" : "http://") + endpoint;
    }
  }
  options.user = settings.user;
  options.password = settings.password;
  options.token = settings.token;
  client::SplitUser(&options);
  options.connect_timeout = settings.dial_timeout;
  options.call_timeout = settings.command_timeout;
  options.keepalive_time = settings.keepalive_time;
  options.keepalive_timeout = settings.keepalive_timeout;
  if (settings.max_recv_bytes != 0) {
    options.max_answer_bytes = settings.max_recv_bytes;
  }
  return options;
}

StatusOr<std::vector<std::string>> DiscoverEndpoints(const Settings& settings,
                                                     std::ostream* err) {
  ASSIGN_OR_RETURN(const auto dns, discovery::Dns::New("", kDnsTimeout));
  ASSIGN_OR_RETURN(const auto found,
                   proxy::FindClientEndpoints(dns.get(), settings.discovery_srv,
                                              settings.discovery_srv_name));
  std::vector<std::string> endpoints;
  for (const proxy::FoundEndpoint& endpoint : found) {
    if (IsSecure(endpoint.url) || settings.insecure_discovery) {
      endpoints.push_back(endpoint.url);
    } else {
      *err << "ignoring discovered insecure endpoint \"" << endpoint.url
           << "\"\n";
    }
  }
  return endpoints;
}

}  // namespace strata::ctl
