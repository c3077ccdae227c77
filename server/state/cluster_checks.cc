#include <algorithm>
#include <string>

#include "server/errors.h"
#include "server/state/cluster.h"
#include "server/state/new_voter.h"
#include "snapshot/go_json.h"

// Whether a change of members has any effect.
namespace strata::server {

// {"id":..,"peerURLs":null,"isPromote":true}
std::string EncodePromotion(MemberId id) {
  std::string json = snapshot::EncodeMemberJson({.id = id});
  json.pop_back();
  return json + ",\"isPromote\":true}";
}

bool IsPromotion(const raft::ConfChange& change) {
  if (change.type != raft::ConfChangeType::kAddNode) return false;
  const snapshot::OrderedJson json = snapshot::OrderedJson::parse(
      change.context, nullptr, /*allow_exceptions=*/false);
  const snapshot::OrderedJson* const mark =
      snapshot::FindField(json, "isPromote");
  return mark != nullptr && mark->is_boolean() && mark->get<bool>();
}

Status Cluster::Check(const raft::ConfChange& change) const {
  const MutexLock lock(&mutex_);
  return CheckLocked(change);
}

Status Cluster::CheckLocked(const raft::ConfChange& change) const {
  if (change.node == MemberId()) return errors::MemberNotFound();
  const auto& removed = membership_.removed;
  if (std::find(removed.begin(), removed.end(), change.node) != removed.end()) {
    return errors::MemberNotFound();  // etcd's answer to a removed id
  }
  const bool known = membership_.members.contains(change.node);
  switch (change.type) {
    case raft::ConfChangeType::kAddNode:
    case raft::ConfChangeType::kAddLearnerNode:
      return CheckAdd(change);
    case raft::ConfChangeType::kRemoveNode:
      if (!known) return errors::MemberNotFound();
      // Raft refuses to remove the last voter, so the table must keep it too.
      return raft::ChangedBy(counted_, raft::AsV2(change)).ok()
                 ? Status::Ok()
                 : errors::NotEnoughStarted();
    case raft::ConfChangeType::kUpdateNode: {
      if (!known) return errors::MemberNotFound();
      ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                       snapshot::DecodeMemberJson(change.context));
      member.id = change.node;
      return CheckUrls(member);
    }
  }
  return InvalidArgumentError("unknown type of membership change");
}

Status Cluster::CheckAdd(const raft::ConfChange& change) const {
  const auto at = membership_.members.find(change.node);
  if (IsPromotion(change)) {
    if (at == membership_.members.end()) return errors::MemberNotFound();
    const bool made = stored_.has_value() && CountsAsLearner(change.node) &&
                      std::ranges::count(stored_->voters, change.node) > 0;
    return at->second.is_learner || made ? Status::Ok() : errors::NotLearner();
  }
  if (at != membership_.members.end()) return errors::MemberExists();
  ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                   snapshot::DecodeMemberJson(change.context));
  member.id = change.node;
  RETURN_IF_ERROR(CheckUrls(member));
  if (change.type != raft::ConfChangeType::kAddLearnerNode ||
      member.becomes_voter) {
    return Status::Ok();
  }
  return CountLearners(!IsAmongOurs(change)) < max_learners_
             ? Status::Ok()
             : errors::TooManyLearners();
}

size_t Cluster::CountLearners(bool with_new_voters) const {
  size_t learners = 0;
  for (const auto& [id, member] : membership_.members) {
    const bool counts = with_new_voters || !member.becomes_voter;
    learners += member.is_learner && counts ? 1 : 0;
  }
  return learners;
}

Status Cluster::CheckUrls(const snapshot::MemberRecord& member) const {
  for (const auto& [id, other] : membership_.members) {
    if (id == member.id) continue;
    for (const std::string& url : member.peer_urls) {
      if (std::find(other.peer_urls.begin(), other.peer_urls.end(), url) !=
          other.peer_urls.end()) {
        return errors::PeerUrlExists();
      }
    }
  }
  return Status::Ok();
}

}  // namespace strata::server
