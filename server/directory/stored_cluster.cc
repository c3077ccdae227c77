#include "server/directory/stored_cluster.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "base/bytes.h"

namespace strata::server {
namespace {

constexpr std::string_view kClusterVersionKey = "clusterVersion";

StatusOr<MemberId> ParseId(const std::string& hex) {
  const std::string padded =
      std::string(16 - std::min<size_t>(16, hex.size()), '0') + hex;
  std::string bytes;
  if (padded.size() != 16 || !FromHex(padded, &bytes)) {
    return DataLossError("the members table has an invalid key " +
                         Printable(hex));
  }
  return MemberId(LoadBig64(bytes.data()));
}

}  // namespace

StatusOr<TableRows> ListTable(const engine::View& view, engine::Table table) {
  TableRows rows;
  const auto row = view.NewIterator(table);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    rows.emplace_back(row->key(), row->value());
  }
  RETURN_IF_ERROR(row->status());
  return rows;
}

StatusOr<snapshot::Membership> StoredMembership(const TableLister& list) {
  snapshot::Membership membership;
  ASSIGN_OR_RETURN(const TableRows members, list(engine::Table::kMembers));
  for (const auto& [key, json] : members) {
    ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                     snapshot::DecodeMemberJson(json));
    ASSIGN_OR_RETURN(member.id, ParseId(key));
    membership.members.emplace(member.id, std::move(member));
  }
  ASSIGN_OR_RETURN(const TableRows removed,
                   list(engine::Table::kMembersRemoved));
  for (const auto& [key, mark] : removed) {
    ASSIGN_OR_RETURN(const MemberId id, ParseId(key));
    membership.removed.push_back(id);
  }
  ASSIGN_OR_RETURN(membership.cluster_version, StoredClusterVersion(list));
  return membership;
}

StatusOr<std::string> StoredClusterVersion(const TableLister& list) {
  ASSIGN_OR_RETURN(const TableRows cluster, list(engine::Table::kCluster));
  for (const auto& [key, value] : cluster) {
    if (key == kClusterVersionKey) return value;
  }
  return std::string();
}

Status CheckMembersMatch(const snapshot::Membership& membership,
                         const raft::ConfState& conf_state) {
  std::set<MemberId> counted(conf_state.voters.begin(),
                             conf_state.voters.end());
  counted.insert(conf_state.learners.begin(), conf_state.learners.end());
  for (const auto& [id, member] : membership.members) {
    const bool votes = std::ranges::count(conf_state.voters, id) > 0;
    if (counted.erase(id) == 0 || (votes && member.is_learner)) {
      return DataLossError(
          "the members table and raft's configuration disagree on member " +
          HexId(id.value()));
    }
  }
  if (counted.empty()) return Status::Ok();
  return DataLossError("the members table lacks member " +
                       HexId(counted.begin()->value()));
}

}  // namespace strata::server
