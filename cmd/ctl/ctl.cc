#include "cmd/ctl/ctl.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/cli/completion.h"
#include "base/cli/help.h"
#include "base/format.h"
#include "base/strings.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/contexts.h"
#include "cmd/ctl/line.h"
#include "cmd/ctl/settings.h"
#include "cmd/daemon/flags/logger.h"

namespace strata::ctl {
namespace {

constexpr char kAbout[] = "Command-line client for Strata and etcd clusters.";

void AddCommands(Command* root) {
  AddGet(root);
  AddPut(root);
  AddDel(root);
  AddTxn(root);
  AddWatch(root);
  AddHistory(root);
  AddRevert(root);
  AddUndo(root);
  AddKeep(root);
  AddCompaction(root);
  AddErase(root);
  AddLease(root);
  AddLock(root);
  AddElect(root);
  AddMember(root);
  AddEndpoint(root);
  AddMoveLeader(root);
  AddArchive(root);
  AddCluster(root);
  AddStandby(root);
  AddAlarm(root);
  AddUsage(root);
  AddLimit(root);
  AddDefrag(root);
  AddDowngrade(root);
  AddAuth(root);
  AddUser(root);
  AddRole(root);
  AddCerts(root);
  AddSnapshot(root);
  AddMakeMirror(root);
  AddCheck(root);
  AddTop(root);
  AddContext(root);
  line::AddCompletion(root, Group::kTools);
  AddVersion(root);
}

// Call it before variables and the context have set any flags.
std::string ConnectionArguments(const Settings& settings, const Flags& flags) {
  const auto text = [](bool on) { return on ? "true" : "false"; };
  const std::pair<std::string, std::string> values[] = {
      {"endpoints ", Join(settings.endpoints, ",")},
      {"context ", settings.context},
      {"user ", settings.user.substr(0, settings.user.find(':'))},
      {"cacert ", settings.cacert},
      {"cert ", settings.cert},
      {"key ", settings.key},
      {"discovery-srv ", settings.discovery_srv},
      {"discovery-srv-name ", settings.discovery_srv_name},
      {"insecure-discovery=", text(settings.insecure_discovery)},
      {"insecure-transport=", text(settings.insecure_transport)},
      {"insecure-skip-tls-verify=", text(settings.insecure_skip_tls_verify)}};
  std::string arguments;
  for (const auto& [name, value] : values) {
    if (!flags.Given(name.substr(0, name.size() - 1))) continue;
    arguments += Format(" --{}{}", name, ShellWord(value));
  }
  return arguments;
}

// One run of the program.
class Program {
 public:
  explicit Program(const World& world)
      : world_(world),
        root_(Format("{} <command> [options]", world.program), kAbout,
              Group::kKeys) {
    AddGlobalFlags(&settings_, &root_.flags);
    AddCommands(&root_);
    AddHelpCommands();
  }

  int Run(const std::vector<std::string>& words) {
    const line::Outcome outcome = RunLine(words);
    line::Report(outcome, world_.out, world_.err);
    return ExitCode(outcome);
  }

 private:
  int ExitCode(const line::Outcome& outcome) const {
    if (output_ != nullptr && output_->refused()) {
      return static_cast<int>(line::Exit::kBadFeature);
    }
    if (context_.client_refused()) {
      return static_cast<int>(line::Exit::kBadArguments);
    }
    // etcdctl logs in before it does anything, and so has no client then.
    const Reason reason = outcome.status().reason();
    if (!settings_.user.empty() &&
        (reason == Reason::kAuthFailed || reason == Reason::kNoPasswordUser)) {
      return static_cast<int>(line::Exit::kBadConnection);
    }
    return outcome.exit_code();
  }

  void AddHelpCommands() {
    line::AddHelp(&root_, Group::kTools);
    Command* const options =
        root_.Add("options", "Shows the global options", Group::kTools);
    options->print = [this](const auto& /*arguments*/) {
      return Format(
          "Global options work with every command. Each has an environment "
          "variable:\n"
          "--command-timeout is ETCDCTL_COMMAND_TIMEOUT.\n{}",
          line::FlagsHelp(root_));
    };
    root_.has_version_flag = true;
    root_.notes =
        Format("\"{} help <command>\" describes a command.", root_.name());
  }

  line::Outcome RunLine(const std::vector<std::string>& words) {
    RETURN_IF_ERROR(CheckApi());
    ParsedLine line = Parse(&root_, words);
    if (line.version) line.command = root_.Find("version");
    if (const auto handled = HandleUsage(line, world_.out)) return *handled;
    const auto& command = static_cast<const Command&>(*line.command);
    context_.connection_arguments = ConnectionArguments(settings_, root_.flags);
    RETURN_IF_ERROR(ReadSettings(command));
    line::Outcome unprepared = Prepare(command);
    if (unprepared.exit_code() != 0) return unprepared;
    context_.arguments = std::move(line.arguments);
    context_.before_dashes = line.before_dashes;
    return command.run(context_);
  }

  // ETCDCTL_API chose between the two clients that etcdctl once was.
  Status CheckApi() const {
    const auto found = world_.variables.find("ETCDCTL_API");
    if (found == world_.variables.end() || found->second.empty() ||
        found->second == "3") {
      return Status::Ok();
    }
    if (found->second != "2") {
      return UnimplementedError(
          Format("unsupported API version: {}", found->second));
    }
    return UnimplementedError(
        Format("ETCDCTL_API=2 selects etcd's v2 API, which is not supported; "
               "unset the variable, and see \"{} help\" for the v3 commands",
               world_.program));
  }

  // Settings that the command line omits come from variables, then the context.
  Status ReadSettings(const Command& command) {
    Flags* const flags = &root_.flags;
    RETURN_IF_ERROR(SetFromVariables(world_.variables, flags));
    ASSIGN_OR_RETURN(context_.contexts,
                     ReadContexts(world_.env, world_.variables));
    for (const std::string& warning : context_.contexts.warnings) {
      *world_.err << "Warning: " << warning << "\n";
    }
    const std::string& name = settings_.context.empty()
                                  ? context_.contexts.current
                                  : settings_.context;
    return name.empty() || command.offline
               ? Status::Ok()
               : SetFromContext(context_.contexts, name, flags);
  }

  line::Outcome Prepare(const Command& command) {
    const auto format = ParseFormat(settings_.write_out);
    const auto release = ParseRelease(settings_.release);
    if (!format && !command.offline) {
      return {InvalidArgumentError("unsupported output format"),
              line::Exit::kBadFeature};
    }
    if (!release) {
      return {InvalidArgumentError(
                  Format("unknown etcdctl release: {}", settings_.release)),
              line::Exit::kBadFeature};
    }
    output_ = Output::New(
        OutputOptions{.format = format.value_or(OutputFormat::kSimple),
                      .hex = settings_.hex,
                      .release = *release,
                      .out = world_.out,
                      .err = world_.err});
    context_.command = &command;
    static_cast<World&>(context_) = world_;
    context_.output = output_.get();
    return PrepareClient(command);
  }

  // A command that would stop halfway always does. A probe or a measurement
  // never does, and a script that has set a timeout relies on it.
  bool WaitsOutRates(const Command& command) const {
    const std::string& name = command.name();
    if (name == "undo" || name == "make-mirror") return true;
    return name != "health" && name != "perf" && world_.program != "etcdctl" &&
           !root_.flags.Given("command-timeout");
  }

  Status PrepareClient(const Command& command) {
    if (!settings_.discovery_srv.empty() && !command.offline) {
      ASSIGN_OR_RETURN(const auto found,
                       DiscoverEndpoints(settings_, world_.err));
      if (!found.empty()) settings_.endpoints = found;
    }
    context_.client = ClientOptionsOf(settings_);
    context_.client.env = world_.env;
    if (root_.flags.Given("command-timeout")) {
      context_.stream_timeout = settings_.command_timeout;
    }
    if (WaitsOutRates(command))
      context_.client.rate_limit_wait = std::chrono::minutes(10);
    if (settings_.max_request_bytes != 0) {
      context_.max_request_bytes = settings_.max_request_bytes;
    }
    context_.ask_password =
        !settings_.user.empty() && settings_.token.empty() &&
        settings_.password.empty() && !settings_.user.contains(':');
    // These wait for a cluster without a timeout, so they must say why.
    const bool waits =
        command.name() == "watch" || command.name() == "make-mirror";
    if (!settings_.debug && !waits) return Status::Ok();
    for (const Flag& flag : root_.flags.all()) {
      if (settings_.debug && flag.given && flag.name != "password" &&
          flag.name != "user") {
        *world_.err << VariableOf(flag.name) << " is set\n";
      }
    }
    ASSIGN_OR_RETURN(
        logger_, daemon::NewLogger({.level = settings_.debug ? LogLevel::kDebug
                                                             : LogLevel::kWarn,
                                    .format = daemon::LogFormat::kConsole,
                                    .outputs = {"stderr"}}));
    context_.client.logger = logger_.get();
    return Status::Ok();
  }

  const World& world_;
  Settings settings_;
  Command root_;
  std::unique_ptr<Output> output_;
  std::unique_ptr<Logger> logger_;
  Context context_;
};

}  // namespace

int Run(const std::vector<std::string>& words, const World& world) {
  return Program(world).Run(words);
}

}  // namespace strata::ctl
