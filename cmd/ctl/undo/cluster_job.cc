#include "cmd/ctl/undo/cluster_job.h"

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/loop/lazy_loop.h"
#include "client/refusals.h"
#include "cmd/ctl/live/patience.h"

namespace strata::ctl::undo {
namespace {

// A third of the default limit on requests, so that other clients' writes do
// not queue behind large entries.
constexpr size_t kTxnBytes = limits::kMaxRequestBytes / 3;
// An outage is given up after this many times --command-timeout.
constexpr int kOutageTimeouts = 4;

class ClusterJob : public strata::undo::Job {
 public:
  ClusterJob(Cluster* cluster, Plan* plan,
             const std::function<void(const Change&, Fate)>& report)
      : cluster_(*cluster),
        plan_(*plan),
        report_(report),
        reader_(plan->Remaining()) {}

  StatusOr<std::optional<Change>> Next() override {
    if (reader_.done()) return std::optional<Change>();
    ASSIGN_OR_RETURN(Change change, reader_.Next());
    return std::optional(std::move(change));
  }
  uint64_t position() const override { return reader_.offset(); }
  void Report(const Change& change, Fate fate) override {
    report_(change, fate);
  }
  Status Save(const Checkpoint& checkpoint) override {
    return plan_.Save(checkpoint);
  }

  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return cluster_.Txn(request);
  }
  StatusOr<std::optional<Record>> Get(const std::string& key) override {
    ASSIGN_OR_RETURN(const auto kv, cluster_.Get(key, 0));
    return kv ? std::optional(Record::Copy(ViewOf(*kv))) : std::nullopt;
  }
  StatusOr<bool> HasDeadline(const std::string& key) override {
    ASSIGN_OR_RETURN(const auto now, cluster_.Header(key));
    ASSIGN_OR_RETURN(const Deadlines found,
                     cluster_.ReadDeadlines({key}, now.revision()));
    return !found.empty();
  }
  StatusOr<bool> HasLease(int64_t id) override { return cluster_.HasLease(id); }

 private:
  Cluster& cluster_;
  Plan& plan_;
  const std::function<void(const Change&, Fate)>& report_;
  ChangeReader reader_;
};

StatusOr<bool> FindWritten(Cluster* cluster,
                           const std::vector<std::string>& keys, int64_t after,
                           std::set<std::string>* written) {
  ASSIGN_OR_RETURN(const auto now, cluster->Header(keys.front()));
  if (now.revision() <= after) return true;
  const auto add = [written](const mvccpb::Event& event) {
    written->insert(event.kv().key());
  };
  ASSIGN_OR_RETURN(const int64_t compacted,
                   cluster->VisitEvents(keys, after + 1, now.revision(), add));
  return compacted == 0;
}

}  // namespace

Status ApplyPlan(Cluster* cluster, Plan* plan,
                 const std::function<void(const Change&, Fate)>& report) {
  const bool resumed = plan->started();
  if (!resumed) {
    ASSIGN_OR_RETURN(const auto now, cluster->Header(plan->header().any_key));
    Checkpoint start = plan->checkpoint();
    start.undo_revision = start.known_revision = now.revision();
    RETURN_IF_ERROR(plan->Save(start));
  }
  Patience outage(Duration::zero());
  const auto retry = [&](const Status& error, bool first) {
    if (first) outage.Extend(kOutageTimeouts * cluster->call_timeout());
    return client::IsOutage(error) && outage.Pause();
  };
  const auto clock = NewLazyLoop("undo");
  ClusterJob job(cluster, plan, report);
  return ApplyChanges(&job,
                      {.clock = clock.get(),
                       .max_ops = limits::kMaxTxnOps,
                       .max_bytes = kTxnBytes,
                       .checkpoint = plan->checkpoint(),
                       .resumed = resumed,
                       .retry = retry,
                       .find_written = std::bind_front(FindWritten, cluster)});
}

}  // namespace strata::ctl::undo
