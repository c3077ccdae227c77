#include "cmd/daemon/flags/command_line.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/format.h"
#include "cmd/daemon/flags/complete.h"
#include "cmd/daemon/flags/config_file.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/ignored_flags.h"
#include "cmd/daemon/flags/log_flags.h"
#include "cmd/daemon/flags/protected_flags.h"
#include "cmd/daemon/flags/secrets.h"
#include "cmd/daemon/flags/sources.h"
#include "strata/version.h"

namespace strata::daemon {
namespace {

constexpr std::string_view kIntroduction =
    R"(Strata: a durable, replicated key-value store, compatible with etcd's v3 API
and data directory.

Usage:

  stratad [flags]
    Run a member that serves the store in --data-dir.

  stratad gateway start [flags], stratad grpc-proxy start [flags]
    Run a TCP or gRPC proxy for a cluster; add --help to list its flags.

  stratad --check-config [flags]
    Validate the configuration without starting.

  stratad --version
    Show the Strata version and the etcd version that it reports.

  stratad -h | --help
    Show this help.

Flags and their environment variables are etcd's: --data-dir is ETCD_DATA_DIR.
A flag overrides its variable. A size may have a unit: 8GB and 512M are powers
of 1000, 8GiB and 512Mi powers of 1024. To get started:

  stratad --data-dir /tmp/strata
  etcdctl put greeting hello
)";

// Lists the flags in etcd's layout.
std::string HelpText(const line::Flags& flags) {
  std::string text(kIntroduction);
  std::string group;
  for (const line::Flag& flag : flags.all()) {
    if (flag.hidden) continue;
    if (flag.group != group) text += "\n" + flag.group + ":\n";
    group = flag.group;
    text += Format("  --{} '{}'\n    {}\n", flag.name, flag.shown_default,
                   flag.help);
  }
  return text;
}

// The second line is in etcd's format, with a new directory's version.
std::string VersionText() {
  return Format(
      "strata Version: {}\n"
      "etcd Version: {}\n"
      "etcd Level: 3.5 by default; 3.4, 3.5, 3.6, 3.7\nGit SHA: {}\n",
      kVersion, Level::V3_5().ServerVersion(), SourceCommit());
}

CommandLine Print(std::string output) {
  return {.serve = false,
          .options = {},
          .exit_code = 0,
          .output = std::move(output),
          .error = ""};
}

CommandLine Refuse(const FlagError& error) {
  return {.serve = false,
          .options = {},
          .exit_code = error.exit_code,
          .output = "",
          .error = error.text + "\n"};
}

// The options with their defaults, and the flags that set them.
struct Flags {
  explicit Flags(StratadOptions* options);
  line::Flags set;
  std::unique_ptr<ProtectedFlags> guard;  // of `set`
  bool no_fsync = false;
  bool check = false;
  std::string config_file;
  bool from_file = false;  // all values come from the configuration file
  std::string log_rotation =
      R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, )"
      R"("compress": false})";
};

Flags::Flags(StratadOptions* options) {
  *options = StratadOptions();
  options->listen_client_urls = {"http://localhost:2379"};
  options->listen_peer_urls = {"http://localhost:2380"};
  server::FitToMachine(options);
  options->node.scrub.bytes_per_second = kScrubBytesPerSecond;
  options->node.advertise_client_urls = {"http://localhost:2379"};
  options->node.initial_advertise_peer_urls = {"http://localhost:2380"};
  AddMemberFlags(options, &set);
  AddGrpcFlags(&options->grpc, &set);
  AddBackendFlags(options, &set);
  AddClusteringFlags(options, &set);
  AddReplicationFlags(options, &set);
  AddSecurityFlags(options, &set);
  AddHttpFlags(options, &set);
  AddLeaseFlags(options, &set);
  AddCorruptionFlags(options, &set);
  AddSnapshotSendFlags(options, &set);
  AddArchiveFlags(&options->archive, &set);
  AddStandbyFlags(&options->standby, &set);
  AddRecoveryFlags(options, &set);
  AddLoggingFlags(&options->log, &log_rotation, &set);
  AddIgnoredFlags(&options->warnings, &set);
  set.Group("Configuration file");
  set.Add(
      "config-file", &config_file,
      "YAML or JSON configuration file with etcd's keys; all other flags "
      "and variables are then ignored. If one about security or the archive "
      "differs from the file, the start fails.");
  set.Add("check-config", &check,
          "Strata only: validate the flags, variables, configuration file, TLS "
          "files, JWT keys and archive options, print warnings, and exit with "
          "0 or as a start "
          "would. Binds and creates nothing. Only on the command line, also "
          "with --config-file.");
  set.Group("Unsafe features");
  set.Add("force-new-cluster", &options->node.force_new_cluster,
          "Form a one-member cluster from this member's data when the other "
          "members are permanently lost. Removes them, and drops log entries "
          "not known to be committed. Ignored if the previous start had it "
          "too. Prefer `stratactl cluster recover`.");
  set.Add("unsafe-no-fsync", &no_fsync,
          "Disable fsync; a power loss can lose data.");
  guard = std::make_unique<ProtectedFlags>(&set);
}

// The flags of a configuration file, in place of all others.
FlagError TakeConfigFile(const std::string& path, StratadOptions* options,
                         Flags* flags) {
  const StatusOr<std::vector<ConfigValue>> values =
      ReadConfigFile(path, &options->warnings);
  if (!values.ok()) {
    return {1, Format("error verifying flags, {}. See 'stratad --help'.",
                      values.status().message())};
  }
  flags->from_file = true;
  options->warnings.push_back(Format(
      "read the configuration from {}{}; other flags and variables are ignored",
      path, values->empty() ? ", which sets nothing" : ""));
  FlagError error = SetFromConfig(*values, &flags->set, &options->warnings);
  if (error.exit_code == 0) {
    const Status status = flags->guard->CheckFile(*values);
    if (!status.ok()) error = {1, status.message()};
  }
  if (error.exit_code != 0) error.text = Format("{}: {}", path, error.text);
  return error;
}

Status CompleteAll(const Flags& flags, StratadOptions* options) {
  options->node.fsync = !flags.no_fsync;
  if (flags.no_fsync) {
    options->warnings.push_back(
        "--unsafe-no-fsync: a power loss will lose data");
  }
  // etcd makes this check for flags and variables, but not for a file.
  if (!flags.from_file && HasValue(flags.set, "listen-client-urls") &&
      !flags.set.Given("advertise-client-urls")) {
    return InvalidArgumentError(
        "--advertise-client-urls is required when --listen-client-urls is set "
        "explicitly. See 'stratad --help'.");
  }
  RETURN_IF_ERROR(CheckLogRotation(options->log));
  if (options->log.rotate) {
    ASSIGN_OR_RETURN(options->log.rotation,
                     ParseLogRotation(flags.log_rotation, &options->warnings));
  }
  return CompleteOptions(flags.set, options);
}

// Handles --help and --version, which exit before any flag is parsed.
std::optional<CommandLine> TakeCommand(
    const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (argument == "-h" || argument == "-help" || argument == "--help") {
      StratadOptions defaults;
      return Print(HelpText(Flags(&defaults).set));
    }
    if (argument == "-version" || argument == "--version") {
      return Print(VersionText());
    }
  }
  return std::nullopt;
}

}  // namespace

CommandLine ParseCommandLine(const std::vector<std::string>& arguments,
                             const std::map<std::string, std::string>& env) {
  if (auto command = TakeCommand(arguments)) return *std::move(command);
  CommandLine result;
  StratadOptions* const options = &result.options;
  auto flags = std::make_unique<Flags>(options);
  FlagError error =
      SetFromArguments(arguments, &flags->set, &options->warnings);
  if (error.exit_code != 0) return Refuse(error);
  result.check = flags->check;
  std::string file = flags->config_file;
  if (const auto variable = env.find("ETCD_CONFIG_FILE");
      file.empty() && variable != env.end()) {
    file = variable->second;
  }
  std::unique_ptr<Flags> ignored;  // the arguments beside a file
  if (file.empty()) {
    error = SetFromEnvironment(env, &flags->set, &options->warnings);
  } else {
    ignored = std::exchange(flags, std::make_unique<Flags>(options));
    error = TakeConfigFile(file, options, flags.get());
  }
  if (error.exit_code != 0) return Refuse(error);
  Status obeyed = flags->guard->CheckVariables(env, flags->from_file);
  if (obeyed.ok() && ignored != nullptr) {
    obeyed = flags->guard->CheckArguments(*ignored->guard);
  }
  if (!obeyed.ok()) return Refuse({1, obeyed.message()});
  if (flags->check && !result.check) {
    options->warnings.push_back(
        "check-config is ignored except on the command line");
  }
  options->command_line = WithoutSecrets(arguments);
  if (const auto socket = env.find("NOTIFY_SOCKET"); socket != env.end()) {
    options->notify_socket = socket->second;
  }
  if (const Status status = CompleteAll(*flags, options); !status.ok()) {
    return Refuse({1, status.message()});
  }
  result.serve = !result.check;
  return result;
}

}  // namespace strata::daemon
