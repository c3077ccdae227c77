#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/long_step.h"
#include "base/loop.h"
#include "base/loop/tasks.h"
#include "node/cluster/rejoin/progress.h"
#include "node/node.h"
#include "node/stats/archive_stats.h"
#include "rpc/http/handler.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/peer/stats.h"

namespace strata::console {

class PlotHistory;  // extras/console/plots.h
class Timeline;     // extras/console/timeline.h

struct RecorderOptions {
  // Both must be usable until Stop.
  node::Node* node = nullptr;
  Loop* loop = nullptr;  // not the node's
  // Statistics of the other members; null if there are none.
  std::function<std::vector<rpc::peer::PeerStats>()> peers = nullptr;
  const node::rejoin::Progress* rejoin = nullptr;  // null: no --auto-rejoin
  std::function<node::ArchiveStats()> archive = nullptr;  // null: none
  const StepBoard* steps = nullptr;  // null: none are shown
};

// Keeps a member's recent past in bounded memory, for its own console and for
// those of the other members. Samples the member once a second. Thread-safe.
class Recorder {
 public:
  enum class Report {
    // {"strata":"1.0.0","git_sha":"0123456789ab",
    //  "version":"3.5.33","run":"1766761532000000000",
    //  "leader":"8e9e05c52164694d","last":17,"committed":17,"applied":17,
    //  "match":{"91bc3c398fb3c146":16},"disk_full":false,...}
    // "run" changes with each start. Only the leader fills in "match". With
    // an archive there is also "archive":{"uploading":true,"lag":0.4,
    //  "entry_age":1.2,"verified_age":null,...}, in seconds; null is never.
    // While long steps run: "steps":[{"text":"...","done":5,"total":20}].
    kStatus,
    kPlots,     // PlotHistory::Describe, and "run"
    kTimeline,  // Timeline::Describe
    // {"callers":[{"caller":"user:ann","address":"10.0.0.7","requests":5,...}]}
    // with the fields of node::CallerUsage; its time is in "seconds".
    kClients,
  };

  explicit Recorder(RecorderOptions options);
  ~Recorder();

  // Adds the calls of the client ports to the plots. `calls` must have observed
  // all its methods, and be usable until Stop.
  void SetCalls(const rpc::CallObserver* calls) { calls_ = calls; }

  // Replies with JSON, or with 503 after Stop. `from` is for kPlots.
  void Describe(Report report, uint64_t from, const rpc::HttpReply& reply);
  // Must not be called on the loop.
  void Stop() { tasks_.Stop(); }

 private:
  std::vector<rpc::peer::PeerStats> PeerStats() const;
  void Tick();
  void ObserveCluster();
  void ObserveRejoin();
  void DescribeStatus(const rpc::HttpReply& reply);
  rpc::HttpResponse DescribeClients() const;

  const RecorderOptions options_;
  const int64_t run_;
  std::atomic<const rpc::CallObserver*> calls_ = nullptr;

  // Bound to the loop.
  const std::unique_ptr<PlotHistory> plots_;
  const std::unique_ptr<Timeline> timeline_;
  uint64_t ticks_ = 0;
  node::rejoin::Progress::Event last_step_;  // that the timeline has seen

  Tasks tasks_;
};

}  // namespace strata::console
