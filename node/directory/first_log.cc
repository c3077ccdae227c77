#include "node/directory/first_log.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"
#include "node/state/cluster.h"

namespace strata::node {
namespace {

// etcdserverpb.Metadata.
constexpr uint32_t kNodeId = 1;
constexpr uint32_t kClusterId = 2;
constexpr uint32_t kRestoredAt = 9000;  // Strata only; etcd skips it

raft::Entry MakeEntry(const raft::ConfChange& change, LogIndex index,
                      Term term) {
  return {.term = term,
          .index = index,
          .type = raft::EntryType::kConfChange,
          .data = raft::EncodeConfChange(change)};
}

}  // namespace

std::string EncodeLogOwner(const LogOwner& owner) {
  std::string bytes;
  wire::AppendUint(&bytes, kNodeId, owner.member.value());
  wire::AppendUint(&bytes, kClusterId, owner.cluster.value());
  if (owner.restored_at != Revision()) {
    wire::AppendUint(&bytes, kRestoredAt,
                     static_cast<uint64_t>(owner.restored_at.value()));
  }
  return bytes;
}

StatusOr<LogOwner> DecodeLogOwner(std::string_view bytes) {
  LogOwner owner;
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == kNodeId) owner.member = MemberId(field.varint);
    if (field.number == kClusterId) owner.cluster = ClusterId(field.varint);
    if (field.number == kRestoredAt)
      owner.restored_at = Revision(static_cast<int64_t>(field.varint));
  }
  if (!reader.ok() || owner.member == MemberId()) {
    return DataLossError("the log's metadata record is damaged");
  }
  return owner;
}

Revision LeastCompactionOf(std::string_view metadata) {
  const StatusOr<LogOwner> owner = DecodeLogOwner(metadata);
  return owner.ok() ? owner->restored_at : Revision();
}

FirstLog MakeFirstLog(std::vector<snapshot::MemberRecord> members) {
  std::ranges::sort(members, {}, &snapshot::MemberRecord::id);
  FirstLog log;
  LogIndex index(0);
  for (const snapshot::MemberRecord& member : members) {
    log.entries.push_back(
        MakeEntry({.type = raft::ConfChangeType::kAddNode,
                   .node = member.id,
                   .context = snapshot::EncodeMemberJson(member)},
                  ++index, Term(1)));
  }
  log.hard_state = {.term = Term(1), .vote = MemberId(), .commit = index};
  return log;
}

StatusOr<std::vector<raft::Entry>> RemoveOthers(
    const snapshot::Membership& membership, const raft::ConfState& counted,
    MemberId self, LogIndex last, Term term) {
  const auto here = membership.members.find(self);
  if (here == membership.members.end()) {
    return FailedPreconditionError(
        Format("cannot force a new cluster: member {} is not in the cluster "
               "that its log describes",
               HexId(self.value())));
  }
  std::vector<raft::Entry> entries;
  // Promote `self` first: a cluster must always have a voter.
  if (std::ranges::count(counted.learners, self) > 0) {
    if (!here->second.is_learner) {
      // An update cleared is_learner, which promotion requires. Set it again.
      snapshot::MemberRecord marked = here->second;
      marked.is_learner = marked.becomes_voter = true;
      entries.push_back(
          MakeEntry({.type = raft::ConfChangeType::kUpdateNode,
                     .node = self,
                     .context = snapshot::EncodeMemberJson(marked)},
                    ++last, term));
    }
    entries.push_back(MakeEntry({.type = raft::ConfChangeType::kAddNode,
                                 .node = self,
                                 .context = EncodePromotion(self)},
                                ++last, term));
  }
  for (const auto& [id, member] : membership.members) {
    if (id == self) continue;
    entries.push_back(MakeEntry(
        {.type = raft::ConfChangeType::kRemoveNode, .node = id}, ++last, term));
  }
  return entries;
}

raft::Entry MoveVoter(MemberId member, const std::vector<std::string>& urls,
                      LogIndex index, Term term) {
  return MakeEntry({.type = raft::ConfChangeType::kUpdateNode,
                    .node = member,
                    .context = snapshot::EncodeMemberJson(
                        {.id = member, .peer_urls = urls})},
                   index, term);
}

}  // namespace strata::node
