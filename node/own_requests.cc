#include "node/own_requests.h"

#include <memory>
#include <utility>

#include "node/common/errors.h"

namespace strata::node {

void OwnRequests::RevokeLease(LeaseId id, std::function<void(Status)> done) {
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_revoke()->set_id(id.value());
  auth_->NameRoot(request.get());
  consensus_->ProposeOwn(request, member_->EstablishedTerm(), std::move(done));
}

void OwnRequests::CheckpointLeases(const Lessor::LeftOf& leases,
                                   std::function<void(Status)> done) {
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  for (const auto& [id, left] : leases) {
    auto* const checkpoint =
        request->mutable_lease_checkpoint()->add_checkpoints();
    checkpoint->set_id(id.value());
    checkpoint->set_remaining_ttl(left);
  }
  consensus_->ProposeOwn(request, member_->EstablishedTerm(), std::move(done));
}

void OwnRequests::Compact(Revision revision, std::function<void(Status)> done) {
  if (consensus_->elects_leader() && member_->EstablishedTerm() == Term()) {
    return done(errors::NotLeader());
  }
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_compaction()->set_revision(revision.value());
  consensus_->ProposeOwn(request, Term(), std::move(done));
}

void OwnRequests::LogNoOp(std::function<void(Status)> done) {
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::GET);
  consensus_->ProposeOwn(request, Term(), std::move(done));
}

void OwnRequests::RaiseCorrupt(MemberId member) {
  if (!member_->level.NamesCorruptMember()) member = MemberId();
  if (alarms_->IsRaised({member, etcdserverpb::CORRUPT})) return;
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request->mutable_alarm()->set_memberid(member.value());
  request->mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
  consensus_->ProposeOwn(request, Term(), [](const Status&) {});
}

}  // namespace strata::node
