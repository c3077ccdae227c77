#include "cmd/daemon/serve.h"

#include <memory>
#include <string>
#include <utility>

#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "base/posix/posix_env.h"
#include "base/strings.h"
#include "cmd/common/postgres_log.h"
#include "cmd/daemon/flags/feature_gates.h"
#include "cmd/daemon/notify.h"
#include "cmd/daemon/replication.h"
#include "server/server.h"
#include "server/standby.h"
#include "strata/version.h"

namespace strata::daemon {
namespace {

// A member opens another one whenever it restarts its node. Thread-safe.
class CurrentAuditLog {
 public:
  void Set(std::function<void()> reopen) {
    const MutexLock lock(&mutex_);
    reopen_ = std::move(reopen);
  }
  void Reopen() {
    const MutexLock lock(&mutex_);
    if (reopen_ != nullptr) reopen_();
  }

 private:
  Mutex mutex_;
  std::function<void()> reopen_ GUARDED_BY(mutex_);
};

void LogStart(const StratadOptions& options, Logger* logger) {
  for (const std::string& warning : options.warnings) logger->Warn(warning);
  logger->Info("starting strata",
               {{"version", kVersion},
                {"git-sha", SourceCommit()},
                {"name", options.node.name},
                {"data-dir", options.node.data_dir},
                {"listen-client-urls", Join(options.listen_client_urls, ",")},
                {"advertise-client-urls",
                 Join(options.node.advertise_client_urls, ",")}});
}

}  // namespace

Status Serve(const StratadOptions& options, Logger* logger,
             const std::function<bool(Duration)>& pause,
             const std::function<bool()>& wait,
             const std::function<void(const Status&)>& on_fatal) {
  LogStart(options, logger);
  server::ServerOptions server_options = options;
  const std::unique_ptr<Env> env =
      NewStoreEnv({options.node.data_dir, options.node.wal_dir});
  server_options.env = env.get();
  server_options.features = FeatureGatesOf(options);
  RETURN_IF_ERROR(CheckReplication(options));
  if (!options.replication_url.empty()) {
    server_options.replication = [&options, logger] {
      return NewReplication(options, logger);
    };
  }
  // Notifying systemd blocks while its queue is full, so that runs on a thread
  // of its own.
  const std::unique_ptr<Loop> notifier = NewLazyLoop("notify");
  const auto notify = [&] {
    if (options.notify_socket.empty()) return;
    notifier->Post([&] {
      if (const Status sent = NotifyReady(options.notify_socket); !sent.ok()) {
        logger->Warn("failed to notify systemd", {{"error", sent}});
      }
    });
  };
  CurrentAuditLog audit_log;
  const StatusOr<std::unique_ptr<server::Server>> server =
      server::StartWithStandby(
          std::move(server_options),
          {.logger = logger,
           .pause = pause,
           .on_fatal = on_fatal,
           .on_ready = notify,
           .on_audit_log = std::bind_front(&CurrentAuditLog::Set, &audit_log)});
  if (!server.ok()) return line::WithReplicationFlags(server.status());
  while (!wait()) audit_log.Reopen();
  return (*server)->Stop();
}

}  // namespace strata::daemon
