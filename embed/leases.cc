#include <future>

#include "embed/local_db.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"

namespace strata::embed {

using etcdserverpb::InternalRaftRequest;

StatusOr<LeaseId> LocalDb::GrantLease(int64_t ttl_seconds, LeaseId id) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  if (id == LeaseId()) id = node_->NewLeaseId();
  proposal.mutable_lease_grant()->set_id(id.value());
  proposal.mutable_lease_grant()->set_ttl(ttl_seconds);
  RETURN_IF_ERROR(Write(&proposal).status());
  return id;
}

// For a lease that has expired, the reply waits until its keys are deleted.
StatusOr<int64_t> LocalDb::KeepLeaseAlive(LeaseId id) {
  std::future<StatusOr<int64_t>> renewed;
  {
    const Call call(calls_.get());
    if (call.refused()) return errors::Stopped();
    if (loop_.InLoop()) return WouldDeadlock("KeepLeaseAlive");
    node_->RenewLease(id, LateReply<int64_t>::To(&renewed));
  }
  return renewed.get();
}

Status LocalDb::RevokeLease(LeaseId id) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  InternalRaftRequest proposal;
  proposal.mutable_lease_revoke()->set_id(id.value());
  return Write(&proposal).status();
}

StatusOr<LeaseStatus> LocalDb::GetLease(LeaseId id) const {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  ASSIGN_OR_RETURN(const Duration left, node_->LeaseTimeLeft(id));
  const engine::LeaseTable& leases = node_->store()->leases();
  const std::optional<engine::LeaseRecord> lease = leases.Find(id);
  if (!lease.has_value()) return errors::LeaseNotFound();
  return LeaseStatus{.id = id,
                     .ttl_seconds = lease->ttl_seconds,
                     .left = left,
                     .keys = leases.Keys(id)};
}

std::vector<LeaseId> LocalDb::Leases() const {
  const Call call(calls_.get());
  return call.refused() ? std::vector<LeaseId>() : node_->Leases();
}

}  // namespace strata::embed
