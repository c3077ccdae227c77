// stratad: serves a store to etcd's clients.

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/daemon/check_config.h"
#include "cmd/daemon/flags/command_line.h"
#include "cmd/daemon/flags/logger.h"
#include "cmd/daemon/proxy_commands.h"
#include "cmd/daemon/serve.h"
#include "cmd/line/process.h"
#include "server/state/removed.h"

namespace {

// Once SIGTERM and SIGINT are blocked, only WaitForSignal receives them. A
// second signal ends the process immediately.
sigset_t StopSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

// Raises the limit to its maximum, because connections need descriptors. Go
// does the same for etcd.
void RaiseFileLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Without an audit log, SIGHUP ends the process, as it ends etcd.
sigset_t AwaitedSignals(bool audits) {
  sigset_t signals = StopSignals();
  if (audits) sigaddset(&signals, SIGHUP);
  return signals;
}

// Call before a second thread exists.
void PrepareProcess(bool audits) {
  RaiseFileLimit();
  const sigset_t signals = AwaitedSignals(audits);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

// Returns false for SIGHUP.
bool WaitForSignal(bool audits, strata::Logger* logger) {
  const sigset_t awaited = AwaitedSignals(audits);
  int signal = 0;
  sigwait(&awaited, &signal);
  if (signal == SIGHUP) return false;
  const sigset_t signals = StopSignals();
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  logger->Info("received signal; shutting down",
               {{"signal", signal == SIGTERM ? "terminated" : "interrupt"}});
  return true;
}

// Returns true if a signal arrived during the pause.
bool PauseOrStop(strata::Duration duration) {
  const sigset_t signals = StopSignals();
  const auto seconds =
      std::chrono::duration_cast<std::chrono::seconds>(duration);
  const timespec time = {
      .tv_sec = seconds.count(),
      .tv_nsec = std::chrono::nanoseconds(duration - seconds).count()};
  return sigtimedwait(&signals, nullptr, &time) > 0;
}

// Removal is not a failure, so a supervisor must not restart the member.
int EndRemoved(strata::Logger* logger) {
  logger->Warn(
      "the member has been permanently removed from the cluster; to add it "
      "again, remove its data directory first. To start a new cluster from its "
      "data, run `stratautl snapshot save FILE --data-dir DIR`, and restore "
      "that file (docs/recovery.md)");
  return EXIT_SUCCESS;
}

int Run(const strata::daemon::StratadOptions& options) {
  auto logger = strata::daemon::NewLogger(options.log);
  if (!logger.ok()) {
    std::cerr << logger.status().message() << "\n";
    return EXIT_FAILURE;
  }
  strata::Logger* const log = logger->get();
  const strata::Status status = strata::daemon::Serve(
      options, log, PauseOrStop,
      [&] { return WaitForSignal(!options.audit.path.empty(), log); },
      [log](const strata::Status& fatal) {
        if (strata::server::IsMemberRemoved(fatal)) std::_Exit(EndRemoved(log));
        log->Error("fatal error; exiting", {{"error", fatal}});
        std::_Exit(EXIT_FAILURE);
      });
  // A signal may come while the member still waits for its peers.
  if (status.ok() || status.code() == strata::Code::kCanceled) {
    return EXIT_SUCCESS;
  }
  if (strata::server::IsMemberRemoved(status)) return EndRemoved(log);
  log->Error("cannot serve; exiting", {{"error", status}});
  if (strata::IsDamage(status)) {
    log->Info(
        "to see how to recover, run `stratautl db advice --data-dir DIR`");
  }
  return EXIT_FAILURE;
}

// Runs `gateway` or `grpc-proxy`; nullopt if the command is to serve a store.
std::optional<int> RunProxy(
    const std::vector<std::string>& arguments,
    const std::map<std::string, std::string>& environment) {
  if (!strata::daemon::IsProxyCommand(arguments)) return std::nullopt;
  PrepareProcess(/*audits=*/false);
  const auto socket = environment.find("NOTIFY_SOCKET");
  return strata::daemon::RunProxyCommand(
      arguments,
      {.notify_socket = socket == environment.end() ? "" : socket->second,
       .wait = [](strata::Logger* logger) {
         WaitForSignal(/*audits=*/false, logger);
       }});
}

}  // namespace

int main(int argc, char** argv) {
  strata::line::CheckedOutput output;
  const std::vector<std::string> arguments(argv + 1, argv + argc);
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
  PrepareProcess(!line.options.audit.path.empty());
  return Run(line.options);
}
