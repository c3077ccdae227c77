#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "bench/cluster/caller.h"
#include "bench/cluster/member_metrics.h"
#include "bench/cluster/servers.h"
#include "bench/driver/target.h"
#include "bench/measure/monitor.h"
#include "rpc/channel/channel.h"

namespace strata::bench {

// A cluster to measure: either the user's, or one that is started for a round.
struct ClusterSpec {
  std::string name = {};
  CallerOptions caller = {};  // without endpoints if `servers` is set
  std::optional<ServerOptions> servers = {};
  uint32_t connections = 0;  // in all; 0: one per request in flight, at most 8
  std::string prefix = "/stratabench/";
  bool keep = false;  // Close leaves the keys
  // If not 0, the workload kubernetes sets rules that keep history so long.
  Duration history_age = {};
};

// One round's use of a cluster. It owns a new, random prefix below the spec's,
// and the leases that NewLease names; it changes nothing else. Used by one
// thread, except where noted.
class Cluster {
 public:
  // Starts the servers, if any, and waits until every endpoint serves.
  static StatusOr<std::unique_ptr<Cluster>> Open(const ClusterSpec& spec,
                                                 Monitor* monitor);
  // Deletes the keys and revokes the leases, or stops the servers. Any cleanup
  // left to the user is printed to stderr, because an interrupt hides the
  // result.
  // REQUIRES: no write is in flight
  Status Close();

  const ClusterSpec& spec() const { return spec_; }  // with the endpoints
  const std::string& prefix() const { return prefix_; }
  Monitor* monitor() const { return monitor_; }
  LocalServers* servers() const { return servers_.get(); }  // may be null
  client::Channel* channel() const { return channel_.get(); }
  bool is_echo() const { return spec_.servers && spec_.servers->is_echo(); }
  Duration timeout() const { return spec_.caller.cluster.call_timeout; }

  // For a load with at most `in_flight` requests, to all endpoints but the one
  // at index `skipped`. Thread-safe.
  StatusOr<std::unique_ptr<Caller>> NewCaller(
      uint32_t in_flight, std::optional<size_t> skipped = {}) const;
  // A blocking request that is not part of the load.
  StatusOr<std::string> Call(std::string_view method, std::string request,
                             const client::CallSettings& terms = {});
  // The same without a timeout, and without blocking.
  std::shared_future<Status> StartCall(std::string_view method,
                                       std::string request);
  // Reads one key at a local server, which has a second to respond.
  StatusOr<std::string> Probe(const std::string& endpoint,
                              bool serializable = false);
  // The member's StatusResponse.
  StatusOr<std::string> StatusOf(const std::string& endpoint);
  // The leader's index among the endpoints.
  StatusOr<size_t> FindLeader();
  // Returns an ID to grant, which Close revokes. One thread at a time.
  int64_t NewLease();

  // The members' CPU time and memory. /metrics is slow, so without `scrape` it
  // is fetched about once a second, and the other calls return no values.
  Usage ReadProcessUsage(bool scrape);
  // The same, and disk_bytes is the largest member's database size.
  Usage ReadUsage(bool scrape = true);
  // Waits until the database has `at_least` bytes and its size stays the same.
  // Other clients may keep writing, so it gives up after a few seconds. Fails
  // only on an interrupt.
  Status AwaitStableSize(uint64_t at_least = 0);

  // These return ResourceExhausted if writing `bytes`, and then deleting the
  // keys, would take the database beyond four fifths of its quota. A full one
  // refuses everyone's writes. `key_bytes` is the size of one key.
  Status CheckFits(uint64_t bytes, uint64_t keys, size_t key_bytes) const;
  // A cautious estimate of what remains of `bytes` of pods in the database.
  uint64_t StoredPodBytes(uint64_t bytes) const;
  // Counts a write that is about to be sent. Thread-safe.
  Status Charge(uint64_t bytes);
  // Reserves the space that Close needs to delete keys. Call it before Charge,
  // with a negative number for keys that are deleted earlier. Thread-safe.
  void CountKeys(int64_t added, size_t key_bytes);

 private:
  Cluster(ClusterSpec spec, Monitor* monitor);
  Status Connect();
  Status AwaitEndpoint(const std::string& endpoint);
  void ReadQuota();
  std::optional<uint64_t> ReadSize();
  void LimitForUnknownSize();
  Status QuotaError(const std::string& what) const;
  Status DeleteKeys();
  Status RevokeLeases();

  ClusterSpec spec_;
  Monitor* const monitor_;
  const uint64_t id_;  // random
  const std::string prefix_;
  std::unique_ptr<LocalServers> servers_;
  std::unique_ptr<client::Channel> channel_;
  std::unique_ptr<MemberMetrics> metrics_;  // null for local servers
  Clock::time_point next_scrape_;
  std::vector<int64_t> leases_;

  uint64_t quota_bytes_ = 0;
  std::string quota_name_;
  // An estimate of the space that all writes so far take, and its limit.
  std::atomic<int64_t> charged_bytes_ = 0;
  std::atomic<int64_t> allowed_bytes_ = 0;
  // For the deletes of Close. The database's size never includes it.
  std::atomic<int64_t> reserved_bytes_ = 0;
  std::atomic<bool> size_unknown_ = false;  // it has never been read
  // Recent values of charged_bytes_. The size of the database lags behind.
  std::deque<std::pair<Clock::time_point, int64_t>> charges_;
};

// Opens the cluster, calls `use`, and closes it, also if `use` fails.
template <typename Use>
auto WithCluster(const ClusterSpec& spec, Monitor* monitor, Use use)
    -> decltype(use(nullptr)) {
  ASSIGN_OR_RETURN(const auto cluster, Cluster::Open(spec, monitor));
  auto result = use(cluster.get());
  const Status closed = cluster->Close();
  if (closed.ok()) return result;
  if (result.ok()) return closed;
  return closed.WithContext(result.status().message());
}

}  // namespace strata::bench
