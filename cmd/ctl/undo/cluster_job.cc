#include "cmd/ctl/undo/cluster_job.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/limits.h"
#include "cmd/ctl/live/patience.h"
#include "cmd/ctl/undo/selection.h"
#include "extras/kubernetes/object.h"
#include "extras/kubernetes/rebase.h"
#include "library/db/undo/key_rules.h"
#include "rpc/channel/refusals.h"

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
    if (!plan_.header().spares_locks && IsWrite(change.action)) {
      ASSIGN_OR_RETURN(const bool is_lock, TouchesLock(change));
      if (is_lock) {
        change = {.action = Action::kLock, .key = change.key};
        report_(change, Fate::kPending);
      }
    }
    if (!plan_.header().marks_objects && IsWrite(change.action)) {
      ASSIGN_OR_RETURN(change.alone, IsObject(change));
    }
    return std::optional(std::move(change));
  }
  uint64_t position() const override { return reader_.offset(); }
  void Report(const Change& change, Fate fate) override {
    report_(change, fate);
  }
  Status Save(const Checkpoint& checkpoint) override {
    return plan_.Save(checkpoint);
  }
  StatusOr<Fate> Reconsider(Change* change) override {
    return kubernetes::Reconsider(cluster_.db(), plan_.header().intent_root,
                                  change);
  }

 private:
  // A deletion has no value in the plan, so it takes a read.
  StatusOr<bool> IsObject(const Change& change) const {
    const std::string& saved = plan_.header().intent_root;
    const std::string root = saved.empty() ? Selection::kDefaultRoot : saved;
    if (change.action != Action::kDelete)
      return kubernetes::IsKubernetesObject(root, change.key, change.value);
    ASSIGN_OR_RETURN(const auto now, cluster_.db()->Get(change.key));
    return now &&
           kubernetes::IsKubernetesObject(root, change.key, (*now)->value);
  }

  // A lock's name ends in its lease, so most keys need no read.
  StatusOr<bool> TouchesLock(const Change& change) const {
    const std::string& key = change.key;
    if (api::IsNamedAfter(key, LeaseId(change.lease))) return true;
    if (change.guard == 0 ||
        key.find_last_not_of("0123456789abcdef") != key.rfind('/'))
      return false;
    ASSIGN_OR_RETURN(const auto now, cluster_.db()->Get(key));
    return strata::undo::MayBeLock(strata::undo::OrNull(now));
  }

  Cluster& cluster_;
  Plan& plan_;
  const std::function<void(const Change&, Fate)>& report_;
  ChangeReader reader_;
};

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
  ClusterJob job(cluster, plan, report);
  const size_t max_bytes = cluster->max_request_bytes();
  return ApplyChanges(
      cluster->db()->By(plan->header().by).get(), &job,
      {.max_ops = limits::kMaxTxnOps,
       .max_bytes = std::min(kTxnBytes, max_bytes),
       .max_change_bytes = max_bytes,
       .checkpoint = plan->checkpoint(),
       .deletes_depend = !plan->header().intent_root.empty(),
       .past =
           Revision(plan->header().origin.empty() ? plan->header().target : 0),
       .planned = Revision(plan->header().revision),
       .resumed = resumed,
       .resumes_larger_batch = !plan->header().marks_objects,
       .retry = WaitOutOutages(*cluster),
       .find_written = std::bind_front(&Cluster::FindWritten, cluster)});
}

std::function<bool(const Status&, bool)> WaitOutOutages(
    const Cluster& cluster) {
  // Shared only because a std::function must be copyable.
  return [outage = std::make_shared<Patience>(Duration::zero()),
          limit = kOutageTimeouts * cluster.call_timeout()](const Status& error,
                                                            bool first) {
    if (first) outage->Extend(limit);
    return client::IsOutage(error) && outage->Pause();
  };
}

}  // namespace strata::ctl::undo
