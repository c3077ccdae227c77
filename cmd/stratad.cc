// stratad: serves a store to etcd's clients.

#include <sys/resource.h>

#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/cli/process.h"
#include "base/status.h"
#include "cmd/daemon/check_config.h"
#include "cmd/daemon/flags/command_line.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/proxy_commands.h"
#include "cmd/daemon/serve.h"
#include "cmd/daemon/signals.h"
#include "node/state/removed.h"

namespace {

// Raises the limit to its maximum, because connections need descriptors. Go
// does the same for etcd.
void RaiseFileLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Logs why the server has ended, and returns the exit status.
int Report(const strata::Status& status, const char* failure,
           strata::Logger* log) {
  // Removal is not a failure, so a supervisor must not restart the member.
  if (strata::node::IsMemberRemoved(status)) {
    log->Warn(
        "the member has been permanently removed from the cluster; to add it "
        "again, remove its data directory first, run `stratactl member add`, "
        "and start it with --initial-cluster-state existing. To start a new "
        "cluster from its data, run `stratautl snapshot save FILE --data-dir "
        "DIR`, and restore that file (docs/recovery.md)");
    return EXIT_SUCCESS;
  }
  log->Error(failure, {{"error", status}});
  return EXIT_FAILURE;
}

int Run(const strata::daemon::StratadOptions& options) {
  RaiseFileLimit();
  strata::daemon::Signals signals(/*takes_hangup=*/!options.audit.path.empty());
  auto opened = strata::daemon::ServerLog::Open(options.log);
  if (!opened.ok()) {
    std::cerr << opened.status().message() << "\n";
    return EXIT_FAILURE;
  }
  strata::daemon::ServerLog* const log = opened->get();
  signals.UseLog(*std::move(opened));
  const strata::Status status = strata::daemon::Serve(
      options, log,
      [&](strata::Duration duration) { return signals.Pause(duration); },
      [&] { return signals.Wait(log); },
      [log](const strata::Status& fatal) {
        const int exit_status = Report(fatal, "fatal error; exiting", log);
        log->Flush();
        std::_Exit(exit_status);
      });
  // A signal may come while the member still waits for its peers.
  const int exit_status =
      status.ok() || status.code() == strata::Code::kCanceled
          ? EXIT_SUCCESS
          : Report(status, "cannot serve; exiting", log);
  if (strata::IsDamage(status)) {
    log->Info(
        "to see how to recover, run `stratautl db advice --data-dir DIR`");
  }
  if (!log->Flush()) std::_Exit(exit_status);
  return exit_status;
}

// Runs `gateway` or `grpc-proxy`; nullopt if the command is to serve a store.
std::optional<int> RunProxy(
    const std::vector<std::string>& arguments,
    const std::map<std::string, std::string>& environment) {
  if (!strata::daemon::IsProxyCommand(arguments)) return std::nullopt;
  RaiseFileLimit();
  strata::daemon::Signals signals(/*takes_hangup=*/false);
  const auto socket = environment.find("NOTIFY_SOCKET");
  return strata::daemon::RunProxyCommand(
      arguments,
      {.notify_socket = socket == environment.end() ? "" : socket->second,
       .wait = [&](strata::Logger* logger) { signals.Wait(logger); }});
}

}  // namespace

int main(int argc, char** argv) {
  strata::line::CheckedOutput output;
  const std::vector<std::string> arguments =
      strata::line::TakeArguments(argc, argv);
  const std::map<std::string, std::string> environment =
      strata::line::Environment();
  if (const auto exit_code = RunProxy(arguments, environment)) {
    return output.Finish(*exit_code);
  }
  const strata::daemon::CommandLine line =
      strata::daemon::ParseCommandLine(arguments, environment);
  std::cout << line.output;
  std::cerr << line.error;
  if (line.check) {
    return output.Finish(
        strata::daemon::CheckConfig(line.options, &std::cout, &std::cerr));
  }
  if (!line.serve) return output.Finish(line.exit_code);
  return Run(line.options);
}
