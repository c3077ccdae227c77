#include "node/lease_requests.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "node/common/errors.h"

namespace strata::node {

void LeaseRequests::RenewLease(LeaseId id, RenewReply reply) {
  if (keeper() != nullptr) return keeper()->RenewLease(id, std::move(reply));
  if (!consensus_->elects_leader()) return lessor_->Renew(id, std::move(reply));
  questions_.Ask<int64_t>(
      [this, id](MemberId leader, Duration timeout, RenewReply answer) {
        if (leader == member_->self)
          return RenewAsLeader(id, std::move(answer));
        member_->world.leader_client->RenewLease(leader, id, timeout,
                                                 std::move(answer));
      },
      std::move(reply));
}

// A quorum confirms first that this member still leads. A leader that has been
// deposed without knowing it would promise time that the next leader does not
// give.
void LeaseRequests::RenewAsLeader(LeaseId id, RenewReply reply) {
  const Term term = member_->EstablishedTerm();
  if (term == Term()) return reply(errors::NotLeader());
  lessor_->BeginWait(id);
  consensus_->ReadIndex(
      [this, id, term, reply = std::move(reply)](const Status& confirmed) {
        lessor_->EndWait();
        if (!confirmed.ok()) return reply(confirmed);
        if (member_->EstablishedTerm() != term)
          return reply(errors::NotLeader());
        lessor_->Renew(id, reply);
      });
}

StatusOr<Duration> LeaseRequests::LeaseTimeLeft(LeaseId id) const {
  if (keeper() != nullptr) return keeper()->LeaseTimeLeft(id);
  if (!lessor_->leading()) return errors::NotLeader();
  const std::optional<Duration> left = lessor_->Remaining(id);
  if (!left.has_value()) return errors::LeaseNotFound();
  return *left;
}

void LeaseRequests::DescribeLease(LeaseId id, bool with_keys,
                                  DescribeReply reply) {
  if (!consensus_->elects_leader() || keeper() != nullptr) {
    return DescribeAsLeader(id, with_keys, reply);
  }
  questions_.Ask<LeaseDescription>(
      [this, id, with_keys](MemberId leader, Duration timeout,
                            DescribeReply answer) {
        if (leader == member_->self) {
          return DescribeAsLeader(id, with_keys, answer);
        }
        member_->world.leader_client->DescribeLease(leader, id, with_keys,
                                                    timeout, std::move(answer));
      },
      std::move(reply));
}

// The read index comes first, because a lease that another member has granted
// may not be applied here yet.
void LeaseRequests::DescribeAsLeader(LeaseId id, bool with_keys,
                                     const DescribeReply& reply) {
  consensus_->ReadIndex([this, id, with_keys, reply](const Status& read) {
    if (!read.ok()) return reply(read);
    const StatusOr<Duration> left = LeaseTimeLeft(id);
    if (!left.ok()) return reply(left.status());
    const std::optional<engine::LeaseRecord> lease = store_->leases().Find(id);
    if (!lease.has_value()) return reply(errors::LeaseNotFound());
    reply(LeaseDescription{
        .left_seconds =
            std::chrono::duration_cast<std::chrono::seconds>(*left).count(),
        .ttl_seconds = lease->ttl_seconds,
        .keys = with_keys ? store_->leases().Keys(id)
                          : std::vector<std::string>()});
  });
}

std::vector<LeaseId> LeaseRequests::Leases() const {
  if (keeper() != nullptr) return keeper()->Leases();
  if (lessor_->leading()) return lessor_->List();
  std::vector<LeaseId> ids;
  for (const engine::LeaseRecord& lease : store_->leases().List()) {
    ids.push_back(lease.id);
  }
  return ids;
}

}  // namespace strata::node
