#include "cmd/daemon/replication.h"

#include "cmd/common/postgres_log.h"

namespace strata::daemon {

std::shared_ptr<Replication> NewReplication(const StratadOptions& options,
                                            Logger* logger) {
  return line::NewPostgresLog(options.replication_url,
                              {.name = options.replication_name,
                               .timeout = options.node.replication_timeout},
                              logger);
}

// A stopped plug-in is Unavailable, unless its options are invalid.
Status CheckReplication(const StratadOptions& options) {
  if (options.replication_url.empty()) return Status::Ok();
  const std::shared_ptr<Replication> log =
      NewReplication(options, Logger::Null());
  log->Stop();
  const Status status = log->LastIndex().status();
  if (status.code() == Code::kUnavailable) return Status::Ok();
  return status.WithContext("cannot use --replication-url");
}

}  // namespace strata::daemon
