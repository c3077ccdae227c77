#include "library/member/cluster_db.h"

#include <algorithm>

#include "base/format.h"
#include "base/strings.h"
#include "library/member/member_options.h"
#include "node/common/errors.h"
#include "node/quota_room.h"
#include "server/readiness.h"

namespace strata::server {

using MembersResult = StatusOr<snapshot::Membership>;

Status ClusterDb::Close() {
  if (HasCopy(*node())) has_copy_ = true;
  Detach();
  Release();
  return Status::Ok();
}

Status ClusterDb::CheckLocalCopy() const {
  if (has_copy_) return Status::Ok();
  if (!HasCopy(*node())) {
    return UnavailableError(
        "the member has not yet copied the cluster's data; wait for WaitReady");
  }
  has_copy_ = true;
  return Status::Ok();
}

Revision ClusterDb::revision() const {
  {
    const Call call(calls());
    if (!call.refused() && !CheckLocalCopy().ok()) {
      return BeforeKeylessRead().ok() ? node()->store()->revision() : previous_;
    }
  }
  return has_copy_ ? NodeDb::revision() : previous_;
}

Status ClusterDb::NoLeaderError() const {
  std::string unreachable;
  const snapshot::Membership membership = node()->membership();
  for (const auto& [id, peer] : membership.members) {
    if (id == id_ || transport_ == nullptr || transport_->Active(id)) continue;
    unreachable += unreachable.empty() ? ", and no connection to " : " or ";
    if (!peer.name.empty()) unreachable += Format("{} at ", peer.name);
    unreachable += Join(peer.peer_urls, ",");
  }
  return UnavailableError(
      Format("there is no leader{}; check that a majority of the members run, "
             "can reach each other, and agree on peers, cluster_token and the "
             "CA of peer_tls; if a majority is permanently lost, see "
             "MemberOptions::recover_from",
             unreachable));
}

Leadership ClusterDb::leadership() const {
  const Call call(calls());
  if (call.refused()) return {};
  const node::ReplicatorStatus status = node()->replication();
  return {.leader = status.leader,
          .is_self = status.leader == node()->member_id(),
          .term = status.term.value()};
}

Status ClusterDb::CheckReady(const std::vector<std::string>& client_urls,
                             Duration timeout) const {
  const Call call(calls());
  if (call.refused()) return errors::Stopped();
  if (node()->replication().leader == MemberId()) return NoLeaderError();
  const snapshot::Membership membership = node()->membership();
  const auto self = membership.members.find(node()->member_id());
  const bool joined = self != membership.members.end() &&
                      !(self->second.is_learner && self->second.becomes_voter);
  Status status = joined && IsReady(*node(), client_urls)
                      ? CatchUp(timeout)
                      : Status(Code::kDeadlineExceeded, "");
  if (status.code() != Code::kDeadlineExceeded) return status;
  return UnavailableError("it has not caught up with the leader");
}

StatusOr<std::vector<ClusterMember>> ClusterDb::Members() const {
  const Call call(calls());
  if (call.refused()) return errors::Stopped();
  RETURN_IF_ERROR(BeforeKeylessRead());
  const snapshot::Membership membership = node()->membership();
  std::vector<ClusterMember> members;
  for (const auto& [id, record] : membership.members) {
    members.push_back(
        {.id = id,
         .name = record.name,
         .peer_urls = record.peer_urls,
         .client_urls = record.client_urls,
         .is_learner = record.is_learner && !record.becomes_voter});
    std::erase(members.back().client_urls, kNoClientUrl);
  }
  return members;
}

template <typename Result, typename Start>
Result ClusterDb::ChangeMembers(const Start& start) {
  const Call call(calls());
  if (call.refused()) return errors::Stopped();
  RETURN_IF_ERROR(CatchUp());
  return Await<Result>("a membership change", start);
}

StatusOr<MemberId> ClusterDb::AddMember(const std::string& peer_url,
                                        bool is_learner) {
  ASSIGN_OR_RETURN(const std::string url, ParseMemberUrl(peer_url));
  ASSIGN_OR_RETURN(
      const snapshot::MemberRecord added,
      ChangeMembers<StatusOr<snapshot::MemberRecord>>([&](const auto& reply) {
        node()->AddMember({url}, is_learner, reply);
      }));
  return added.id;
}

Status ClusterDb::PromoteLearner(MemberId id) {
  // The caller has no token for the leader. Like one with a certificate, it is
  // authorized by this member.
  return ChangeMembers<MembersResult>([&](const auto& reply) {
           node()->Promote(
               {.id = id, .by_certificate = node()->auth()->store().enabled()},
               reply);
         })
      .status();
}

Status ClusterDb::RemoveMember(MemberId id) {
  return ChangeMembers<MembersResult>(
             [&](const auto& reply) { node()->RemoveMember(id, reply); })
      .status();
}

Status ClusterDb::MoveLeader(MemberId to) {
  return ChangeMembers<Status>(
      [&](const auto& reply) { node()->MoveLeader(to, reply); });
}

Status ClusterDb::UpdateMember(MemberId id, const std::string& peer_url) {
  ASSIGN_OR_RETURN(const std::string url, ParseMemberUrl(peer_url));
  return ChangeMembers<MembersResult>(
             [&](const auto& reply) { node()->UpdateMember(id, {url}, reply); })
      .status();
}

std::string ClusterDb::DescribeMove(const std::string& peer_url) const {
  const Call call(calls());
  if (call.refused()) return "";
  const snapshot::Membership membership = node()->membership();
  const auto self = membership.members.find(id_);
  if (self == membership.members.end() ||
      std::ranges::count(self->second.peer_urls, peer_url) > 0) {
    return "";
  }
  return Format(
      "MemberOptions::peers has this member at {}, but its cluster dials {}; "
      "to move it, call UpdateMember on another member; to start a copy as a "
      "cluster of its own, set recover_from",
      peer_url, Join(self->second.peer_urls, ","));
}

Status ClusterDb::AdoptSingleNode(const std::string& peer_url, size_t peers) {
  const Call call(calls());
  if (call.refused()) return errors::Stopped();
  const snapshot::Membership membership = node()->membership();
  // A member of a new cluster may not have applied the whole list yet, but then
  // it does not lead.
  if (membership.members.size() != 1 || !leadership().is_self) {
    return Status::Ok();
  }
  if (peers > 1 && membership.removed.empty()) {
    return FailedPreconditionError(
        "the directory holds a single-node store, but MemberOptions::peers "
        "lists other members, which would create a cluster without its data; "
        "list only this member, and add the others with AddMember");
  }
  const std::vector<std::string> urls = {peer_url};
  if (membership.members.begin()->second.peer_urls == urls) return Status::Ok();
  return ChangeMembers<MembersResult>([&](const auto& reply) {
           node()->UpdateMember(node()->member_id(), urls, reply);
         })
      .status();
}

void ClusterDb::ClearOutdatedAlarm() {
  const Call call(calls());
  if (call.refused() || node()->alarms().empty()) return;
  const engine::Store* const store = node()->store();
  const node::QuotaRoom quota(options().quota_bytes, store);
  if (quota.Left(store->memtable_bytes()) == 0) return;
  ClearSpaceAlarms().IgnoreError();  // the caller tries again
}

}  // namespace strata::server
