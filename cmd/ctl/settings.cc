#include "cmd/ctl/settings.h"

#include <algorithm>

#include "client/login.h"
#include "cmd/text/strings.h"
#include "proxy/discovery.h"

namespace strata::ctl {
namespace {

constexpr Duration kDnsTimeout = std::chrono::seconds(5);

bool HasScheme(const std::string& endpoint) {
  return endpoint.find("://") != std::string::npos ||
         endpoint.starts_with("unix:") || endpoint.starts_with("unixs:");
}

bool IsSecure(const std::string& endpoint) {
  return endpoint.starts_with("https://") || endpoint.starts_with("unixs:");
}

// etcdctl's rule for endpoints without a scheme. To skip the check of a
// certificate does not ask for one.
bool UsesTls(const Settings& settings) {
  return !settings.insecure_transport || !settings.cacert.empty() ||
         !settings.cert.empty() || !settings.key.empty() ||
         (!settings.discovery_srv.empty() && !settings.insecure_discovery);
}

void AddTlsFlags(Settings* settings, Flags* flags) {
  flags->Add("cacert", &settings->cacert,
             "File with the certificates of who may sign the servers'");
  flags->Add("cert", &settings->cert, "File with the client's certificate");
  flags->Add("key", &settings->key, "File with its key");
  flags->Add("insecure-transport", &settings->insecure_transport,
             "Without TLS, where an endpoint does not say");
  flags->Add("insecure-skip-tls-verify", &settings->insecure_skip_tls_verify,
             "Take any certificate, for trying things out");
}

void AddTimeFlags(Settings* settings, Flags* flags) {
  flags->Add("dial-timeout", &settings->dial_timeout,
             "For one connection attempt (0: no limit)");
  flags->Add("command-timeout", &settings->command_timeout,
             "For one call; if set, also for snapshot save and get --stream");
  flags->Add("keepalive-time", &settings->keepalive_time,
             "A connection that is silent for so long is tested");
  flags->Add("keepalive-timeout", &settings->keepalive_timeout,
             "And given up when the test has no answer for so long");
}

}  // namespace

void AddGlobalFlags(Settings* settings, Flags* flags) {
  flags->Add("endpoints", &settings->endpoints,
             "URLs of the cluster's members, or host:port");
  flags->Add("context,c", &settings->context,
             "A cluster by its name in stratactl.yaml");
  flags->Add("write-out,w", &settings->write_out,
             {"simple", "json", "fields", "table", "protobuf", "plain"},
             "Format: simple, json, fields, table, protobuf, or plain: JSON "
             "with keys and values as text");
  flags->Add("hex", &settings->hex, "Keys and values as \\x6b\\x65\\x79");
  flags->Add("user", &settings->user,
             "name[:password]; asks for a password that is missing");
  flags->Add("password", &settings->password, "Then --user has none");
  flags->Add("auth-jwt-token", &settings->token, "Instead of the two");
  AddTlsFlags(settings, flags);
  AddTimeFlags(settings, flags);
  flags->AddSize("max-request-bytes", &settings->max_request_bytes,
                 "A request may be so large (0: 2 MiB)");
  flags->AddSize("max-recv-bytes", &settings->max_recv_bytes,
                 "An answer may be so large (0: 2 GiB)");
  flags->Add("discovery-srv,d", &settings->discovery_srv,
             "Domain whose SRV records have the endpoints");
  flags->Add("discovery-srv-name", &settings->discovery_srv_name,
             "Suffix of the service's name there");
  flags->Add("insecure-discovery", &settings->insecure_discovery,
             "Take endpoints without TLS from there");
  flags->Add("etcdctl-release", &settings->release,
             {"3.4", "3.5", "3.6", "3.7"}, "Print as this release of etcdctl");
  flags->Add("debug", &settings->debug, "Log what the client does, on stderr");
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
    return NotFoundError("there is no context " + name + " in " + file.path);
  }
  const std::string where = file.path + ": context " + name + ": ";
  for (const auto& [key, value] : context->flags) {
    Flag* const flag = flags->Find(key);
    if (flag == nullptr || key == "context") {
      return InvalidArgumentError(
          where + text::Quoted(key) + " is no option" +
          (flag ? "" : text::DidYouMean(Lower(key), flags->Names())));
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
  // The client takes https for granted if there are any TLS options.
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
