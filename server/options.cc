#include "server/options.h"

#include <algorithm>

#include "base/memory.h"
#include "base/posix/cpu_quota.h"

namespace strata::server {

std::vector<ListenUrl> AllClientUrls(const ServerOptions& options) {
  std::vector<ListenUrl> urls = options.client_urls;
  for (const auto* more : {&options.client_http_urls, &options.metrics_urls}) {
    urls.insert(urls.end(), more->begin(), more->end());
  }
  return urls;
}

void FitToMachine(ServerOptions* options) {
  options->grpc.threads = std::max(1, UsableCores() / 2);
  const uint64_t memory = AvailableMemoryBytes();
  options->grpc.memory_bytes = memory / 4;
  if (node::NodeOptions& node = options->node; memory > 0) {  // 0: unknown
    node.max_memtable_bytes = std::min(node.max_memtable_bytes, memory / 8);
    // A start reads the log since the last snapshot, through the page cache.
    node.snapshot_bytes = std::min(node.snapshot_bytes, memory / 4);
    node.max_log_bytes = std::min(node.max_log_bytes, memory / 8);
    uint64_t& backlog = options->archive.max_backlog_bytes;
    backlog = std::min(backlog, memory / 8);
  }
  // At times there are two files, and the database wants memory too.
  options->node.index_file.resident_bytes = memory / 4;
  // A range that waits holds up the other calls of its poller.
  options->node.index_file.rebuild_wait_bytes = 64 << 20;
}

int64_t MinLeaseTtlSeconds(const node::NodeOptions& node) {
  const int64_t ticks = node.election_timeout / node.heartbeat_interval;
  return std::chrono::ceil<std::chrono::seconds>(3 * ticks / 2 *
                                                 node.heartbeat_interval)
      .count();
}

}  // namespace strata::server
