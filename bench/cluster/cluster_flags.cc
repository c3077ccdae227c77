#include "bench/cluster/cluster_flags.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <sstream>
#include <utility>

#include "base/cli/process.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "cmd/ctl/command.h"

namespace strata::bench {
namespace {

constexpr uint32_t kMaxMembers = 9;
constexpr uint32_t kMaxConnections = 1000;

// ETCDCTL_* variables may set these, but never the endpoints: the load must not
// reach a cluster that the command line does not name.
constexpr const char* kCredentialFlags[] = {"cacert",
                                            "cert",
                                            "key",
                                            "insecure-transport",
                                            "insecure-skip-tls-verify",
                                            "user",
                                            "password",
                                            "auth-jwt-token"};

// A flag that may be repeated, and whose values may contain commas.
void AddRepeated(line::Flags* flags, const std::string& name,
                 std::vector<std::string>* values, const std::string& help) {
  flags->AddCustom(
      name, "", help,
      [values](const std::string& value) {
        values->push_back(value);
        return Status::Ok();
      },
      line::Kind::kText);
}

}  // namespace

ClusterFlags::ClusterFlags() {
  settings_.endpoints.clear();
  settings_.command_timeout = std::chrono::seconds(10);
}

void ClusterFlags::AddConnectionFlags(line::Flags* flags) {
  flags_ = flags;
  line::Flags of_ctl;
  ctl::AddGlobalFlags(&settings_, &of_ctl);
  const auto take = [&](const char* name) {
    flags->all().push_back(*of_ctl.Find(name));
    flags->all().back().group = "Cluster";
  };
  take("endpoints");
  for (const char* name : kCredentialFlags) take(name);
  take("dial-timeout");
  take("command-timeout");
  flags->Find("command-timeout")->help = "Timeout for one request";
}

void ClusterFlags::AddTargetFlags(line::Flags* flags) {
  AddConnectionFlags(flags);
  flags->Group("Cluster");
  flags->Add("prefix", &common_.prefix,
             "The keys go under a new, random name below this prefix");
  flags->Add("keep", &common_.keep,
             "Do not remove the keys, or a local server's directory");
  flags->AddChoice("client", &client_, {"strata", "grpc"},
                   "Strata's client, or gRPC's stock C++ library");
  flags->Add("connections", &common_.connections,
             "Connections in all (0: one per request in flight, at most 8)");
  flags->Group("Local servers");
  AddRepeated(flags, "server", &servers_,
              "'[NAME=]PROGRAM [FLAG...]': start stratad or etcd for each "
              "round, under --dir; may be repeated");
  AddRepeated(flags, "server-flag", &server_flags_,
              "A flag for every --server; may be repeated");
  flags->Add("members", &members_, "Members of each --server's cluster");
  flags->Add("server-tls", &server_tls_,
             "Use TLS with self-signed certificates, also between members");
}

StatusOr<CallerOptions> ClusterFlags::Connection() {
  if (settings_.command_timeout <= Duration::zero()) {
    return InvalidArgumentError("--command-timeout must be positive");
  }
  CallerOptions options{.client = client_ == "grpc" ? LoadClient::kGrpc
                                                    : LoadClient::kStrata};
  if (!settings_.endpoints.empty()) {
    const ctl::Variables all = line::Environment();
    ctl::Variables credentials;
    for (const char* name : kCredentialFlags) {
      const auto found = all.find(ctl::VariableOf(name));
      if (found != all.end()) credentials.insert(*found);
    }
    RETURN_IF_ERROR(ctl::SetFromVariables(credentials, flags_));
    if (!settings_.user.empty() && settings_.password.empty() &&
        !settings_.user.contains(':')) {
      ctl::Context terminal;
      terminal.in = &std::cin;
      terminal.out = terminal.err = &std::cerr;
      ASSIGN_OR_RETURN(settings_.password, terminal.AskSecretly("Password: "));
    }
  }
  options.cluster = ctl::ClientOptionsOf(settings_);
  return options;
}

StatusOr<ClusterSpec> ClusterFlags::LocalSpec(const std::string& argument,
                                              const std::string& directory,
                                              ClusterSpec spec) const {
  ServerOptions servers{.program = argument,
                        .flags = server_flags_,
                        .members = static_cast<int>(members_),
                        .tls = server_tls_,
                        .parent_directory = directory,
                        .keep = spec.keep};
  // A path with spaces or "=" in it is taken as it is.
  std::error_code ignored;
  if (!std::filesystem::exists(argument, ignored)) {
    const size_t equals = argument.find_first_of("= /");
    const bool named = equals != argument.npos && argument[equals] == '=';
    if (named) spec.name = argument.substr(0, equals);
    const std::string command = argument.substr(named ? equals + 1 : 0);
    const size_t flags = std::min(command.find(" -"), command.size());
    servers.program = Trimmed(command.substr(0, flags));
    std::istringstream words(command.substr(flags));
    for (std::string flag; words >> flag;) servers.flags.push_back(flag);
  }
  if (servers.program.empty()) {
    return InvalidArgumentError(
        Format("--server {} names no program", Quoted(argument)));
  }
  if (spec.name.empty()) {
    spec.name = std::filesystem::path(servers.program).filename();
  }
  spec.servers = std::move(servers);
  // The credentials are for --endpoints.
  spec.caller.cluster = {.call_timeout = spec.caller.cluster.call_timeout};
  return spec;
}

StatusOr<std::vector<ClusterSpec>> ClusterFlags::Specs(
    const std::string& directory, FlagUse* use) {
  if (members_ < 1 || members_ > kMaxMembers) {
    return InvalidArgumentError("--members must be from 1 to 9");
  }
  if (common_.connections > kMaxConnections) {
    return InvalidArgumentError("--connections must be at most 1000");
  }
  if (!servers_.empty()) {
    use->UseGroup("Local servers");
    use->Use({"dir"});
  }
  if (!settings_.endpoints.empty()) {
    use->UseGroup("Cluster");
  } else if (!servers_.empty()) {
    use->Use({"prefix", "keep", "client", "connections", "command-timeout"});
  }
  ASSIGN_OR_RETURN(common_.caller, Connection());
  std::vector<ClusterSpec> specs;
  if (!settings_.endpoints.empty())
    specs.emplace_back(common_).name = "cluster";
  for (const std::string& server : servers_) {
    ASSIGN_OR_RETURN(ClusterSpec spec, LocalSpec(server, directory, common_));
    if (std::ranges::count(specs, spec.name, &ClusterSpec::name) > 0) {
      return InvalidArgumentError(
          Format("two targets are called {}; write --server NAME=PROGRAM",
                 Quoted(spec.name)));
    }
    specs.push_back(std::move(spec));
  }
  return specs;
}

std::string DescribeCluster(const ClusterSpec& spec) {
  std::string text = Join(spec.caller.cluster.endpoints, ",");
  if (const auto& servers = spec.servers) {
    text = servers->program;
    for (const std::string& flag : servers->flags) text += " " + flag;
    text += Format(", {}{}{}", servers->members,
                   servers->members == 1 ? " local member" : " local members",
                   servers->tls ? " with TLS" : "");
    if (servers->memory_limit_bytes != 0)
      text += Format(", each limited to {}",
                     FormatBytes(servers->memory_limit_bytes));
  }
  if (spec.connections != 0) {
    text += Format("; connections: {}", spec.connections);
  }
  return text + (spec.caller.client == LoadClient::kGrpc
                     ? "; client: gRPC's stock C++ library"
                     : "; client: Strata's");
}

}  // namespace strata::bench
