#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/proto/raft_internal.pb.h"
#include "node/replication/entry_source.h"
#include "node/replication/replicator.h"

// What a standby does with its clients' requests and its source's entries.
namespace strata::node {

// Whether the request changes no table: a login, or a question about users,
// roles or alarms. Other members send these through the log.
bool IsQuery(const etcdserverpb::InternalRaftRequest& request);

// Reads the entries that follow `after`, up to the first one that this version
// cannot apply; if that is the next one, returns its error. Entries about the
// other cluster's members become empty, and so do queries: a replayed login
// would revive a token that has expired. Blocks.
//
// The source's lease settings are written into the entries. The node must
// therefore have no minimum TTL, and store every checkpoint.
StatusOr<EntrySource::Batch> ReadApplicable(EntrySource* source,
                                            LogIndex after);

// A standby's leases have no clock: they end when the source revokes them.
class StandbyLeases final : public LeaseKeeper {
 public:
  explicit StandbyLeases(const engine::Store* store) : store_(store) {}

  LeaseId NewLeaseId() override { return LeaseId(1); }  // is never granted
  void RenewLease(LeaseId /*id*/,
                  std::function<void(StatusOr<int64_t>)> reply) override {
    reply(StandbyRefusal());
  }
  // The granted TTL, which the lease would get at a promotion.
  StatusOr<Duration> LeaseTimeLeft(LeaseId id) const override;
  std::vector<LeaseId> Leases() const override;

 private:
  const engine::Store* const store_;
};

}  // namespace strata::node
