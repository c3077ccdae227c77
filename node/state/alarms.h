#pragma once

#include <atomic>
#include <set>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/apply_result.h"
#include "node/state/cluster.h"
#include "node/state/plain_write.h"

namespace strata::node {

// Whether the alarm can be raised in a cluster of this version. If not, the
// response is empty, and the alarm must not be proposed: it stops etcd members.
bool CanBeRaised(const AlarmRecord& alarm, std::string_view cluster_version);

// The alarms that members have raised: part of the replicated state, kept in
// the alarm table as etcd keeps them. While one is raised, some requests are
// refused when they are applied, on every member alike. Changed by the apply
// thread; read by any.
class Alarms {
 public:
  // Loads the alarms from the store. Call before any other method, and whenever
  // the store's content has been replaced.
  Status Restore(const engine::Store& store);

  // Lists, raises or clears alarms as requested, and returns the alarms
  // concerned. Raising an alarm again changes nothing; clearing one that is not
  // raised returns an empty result.
  AlarmResult Apply(const etcdserverpb::AlarmRequest& request,
                    engine::Store* store);

  // Why a request cannot be applied now; OK if it can. NOSPACE refuses requests
  // that add data: a put, a transaction with a put, a lease grant. A put in a
  // nested transaction counts unless the version of `cluster` is 3.4. CORRUPT
  // refuses nearly all requests.
  Status Refusal(const etcdserverpb::InternalRaftRequest& request,
                 const Cluster& cluster) const;
  // Like Refusal, but only for requests that earlier patch releases of etcd
  // would apply. These must stay out of the log, or the members would diverge.
  Status RefusalBeforeProposing(
      const etcdserverpb::InternalRaftRequest& request,
      const Cluster& cluster) const;
  // As Refusal, for the request that `write` encodes.
  Status Refusal(const PlainWrite& write) const;
  // If false, Refusal is OK for every request.
  bool MayRefuse() const { return no_space_ || corrupt_; }

  std::vector<AlarmRecord> List() const;
  bool IsRaised(const AlarmRecord& alarm) const;

 private:
  std::vector<AlarmRecord> ListType(int type) const;  // 0: all
  void Raise(const AlarmRecord& alarm, engine::Store* store);
  void Clear(const AlarmRecord& alarm, engine::Store* store);
  // Recomputes no_space_ and corrupt_ from raised_.
  void Count() REQUIRES(mutex_);
  bool AnyOf(int type) const REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::set<AlarmRecord> raised_ GUARDED_BY(mutex_);
  // Any thread.
  std::atomic<bool> no_space_ = false;
  std::atomic<bool> corrupt_ = false;
};

}  // namespace strata::node
