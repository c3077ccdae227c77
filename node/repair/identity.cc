#include "node/repair/identity.h"

#include <utility>
#include <variant>
#include <vector>

#include "node/directory/first_log.h"
#include "node/directory/stored_cluster.h"
#include "node/state/cluster.h"
#include "node/state/command.h"

namespace strata::node::repair {
namespace {

StatusOr<snapshot::Membership> MembersOf(const DamagedFile& file,
                                         const FileState& state) {
  return StoredMembership([&](engine::Table table) -> StatusOr<TableRows> {
    TableRows rows;
    const auto add = [&rows](const btree::Item& row) {
      rows.emplace_back(row.key, row.value);
      return Status::Ok();
    };
    RETURN_IF_ERROR(
        file.Walk(state.BucketOf(engine::TableName(table)), "checking", add)
            .status());
    return rows;
  });
}

void Describe(const snapshot::Membership& membership, const DamagedLog& log,
              Identity* identity) {
  const StatusOr<LogOwner> owner = DecodeLogOwner(log.metadata());
  snapshot::MemberRecord& self = identity->self;
  for (const auto& [id, member] : membership.members) {
    // If the log does not say which member this is, all voters count as others.
    // The repair then asks for --quorum-lost, which is the safe side.
    if (membership.members.size() == 1 || (owner.ok() && owner->member == id)) {
      self = member;
    } else if (!member.is_learner) {
      identity->has_other_voters = true;
    }
  }
  // The name becomes part of a list like that of --initial-cluster, so it must
  // not contain the separators of that list.
  if (self.name.empty() || self.name.find_first_of("=,") != std::string::npos)
    self.name = Identity().self.name;
  if (self.peer_urls.empty()) self.peer_urls = Identity().self.peer_urls;
  const auto level = Level::OfClusterVersion(membership.cluster_version);
  if (level.ok() && membership.cluster_version != kLeastVersion)
    identity->level = *level;
}

}  // namespace

StatusOr<Identity> Identity::Read(Env* env, const std::string& snap_directory,
                                  const DamagedFile& file,
                                  const FileState& state,
                                  const DamagedLog& log) {
  ASSIGN_OR_RETURN(snapshot::Membership members, MembersOf(file, state));
  LogIndex applied = members.members.empty() ? LogIndex() : state.applied;
  std::vector<snapshot::DamagedSnapFile> damaged;
  const auto newer = snapshot::LoadNewestSnapFile(
      env, snap_directory,
      [applied](Term, LogIndex index) { return index > applied; }, &damaged);
  if (newer.ok() && *newer) {
    if (auto decoded = snapshot::DecodeV2Store((*newer)->data); decoded.ok()) {
      members = *std::move(decoded);
      applied = (*newer)->index;
    }
  }
  raft::ConfState counted;
  for (const auto& [id, member] : members.members) {
    (member.is_learner ? counted.learners : counted.voters).push_back(id);
  }
  Cluster cluster(members, counted, /*max_learners=*/SIZE_MAX);
  Identity identity;
  Command command;
  RETURN_IF_ERROR(log.ForEach(
      std::min(applied, state.applied), "checking",
      [&](const raft::Entry& entry) {
        if (!DecodeCommand(entry, &command).ok()) return Status::Ok();
        if (entry.index > applied)
          cluster.Apply(command, /*store=*/nullptr).IgnoreError();
        const auto* request =
            std::get_if<etcdserverpb::InternalRaftRequest>(&command);
        identity.has_logins |=
            request != nullptr && (request->has_auth_enable() ||
                                   !request->header().username().empty());
        return Status::Ok();
      }));
  Describe(cluster.membership(), log, &identity);
  return identity;
}

}  // namespace strata::node::repair
