#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "library/db/author.h"
#include "library/embedded/node_db.h"

namespace strata::embed {

using etcdserverpb::InternalRaftRequest;

StatusOr<LeaseId> NodeDb::GrantLease(int64_t ttl_seconds, LeaseId id) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  InternalRaftRequest proposal;
  if (id == LeaseId()) id = node_->NewLeaseId();
  proposal.mutable_lease_grant()->set_id(id.value());
  proposal.mutable_lease_grant()->set_ttl(ttl_seconds);
  RETURN_IF_ERROR(Write(&proposal).status());
  return id;
}

// For a lease that has expired, the reply waits until its keys are deleted.
StatusOr<int64_t> NodeDb::KeepLeaseAlive(LeaseId id) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const auto renew = [&](Duration timeout) {
    return Await<StatusOr<int64_t>>(
        "KeepLeaseAlive",
        [&](const auto& reply) { node_->RenewLease(id, reply); }, timeout);
  };
  if (!CallerHoldsWrites()) return renew(Duration::max());
  // That delete waits for the caller's exclusive transaction.
  while (true) {
    ASSIGN_OR_RETURN(const Duration left, node_->LeaseTimeLeft(id));
    if (left <= Duration()) return errors::LeaseNotFound();
    StatusOr<int64_t> renewed = renew(FaultDomain::kPoll);
    if (renewed.status().code() != Code::kDeadlineExceeded) return renewed;
  }
}

Status NodeDb::RevokeLease(LeaseId id) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  InternalRaftRequest proposal;
  proposal.mutable_lease_revoke()->set_id(id.value());
  const api::TakenAuthor author;
  author.SetIn(proposal.mutable_lease_revoke());
  return Write(&proposal).status();
}

StatusOr<LeaseStatus> NodeDb::GetLease(LeaseId id) const {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (replicated_) return GetReplicatedLease(id);
  RETURN_IF_ERROR(BeforeRead(kAllKeys, Revision()));
  ASSIGN_OR_RETURN(const Duration left, node_->LeaseTimeLeft(id));
  const engine::LeaseTable& leases = node_->store()->leases();
  const std::optional<engine::LeaseRecord> lease = leases.Find(id);
  if (!lease.has_value()) return errors::LeaseNotFound();
  std::vector<std::string> keys = leases.Keys(id);
  // The list includes withheld writes.
  if (committer_->withholds() && !InCallback())
    RETURN_IF_ERROR(committer_->AwaitGroup());
  return LeaseStatus{.id = id,
                     .ttl_seconds = lease->ttl_seconds,
                     .left = left,
                     .keys = std::move(keys)};
}

StatusOr<LeaseStatus> NodeDb::GetReplicatedLease(LeaseId id) const {
  ASSIGN_OR_RETURN(node::LeaseDescription lease,
                   Await<StatusOr<node::LeaseDescription>>(
                       "GetLease", [&](const auto& reply) {
                         node_->DescribeLease(id, /*with_keys=*/true, reply);
                       }));
  return LeaseStatus{
      .id = id,
      .ttl_seconds = lease.ttl_seconds,
      .left = std::chrono::seconds(std::max<int64_t>(lease.left_seconds, 0)),
      .keys = std::move(lease.keys)};
}

StatusOr<std::vector<LeaseId>> NodeDb::ListLeases() const {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return node_->Leases();
}

}  // namespace strata::embed
