#include "node/directory/stored_cluster.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "base/bytes.h"
#include "base/format.h"
#include "base/numbers.h"
#include "engine/meta.h"
#include "node/state/cluster.h"

namespace strata::node {
namespace {

StatusOr<MemberId> ParseId(const std::string& hex) {
  if (hex.empty()) return MemberId();
  if (const auto id = ParseHex16(hex)) return MemberId(*id);
  return DataLossError(
      Format("the members table has an invalid key {}", Printable(hex)));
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

StatusOr<uint64_t> MetaNumber(const engine::View& view, std::string_view key) {
  ASSIGN_OR_RETURN(const auto value, view.Get(engine::Table::kMeta, key));
  if (!value.has_value()) return uint64_t{0};
  if (value->size() == sizeof(uint64_t)) return LoadBig64(value->data());
  return DataLossError(Format("meta: {} has {} bytes", key, value->size()));
}

StatusOr<LogIndex> StoredAppliedIndex(const engine::View& view) {
  ASSIGN_OR_RETURN(const uint64_t index,
                   MetaNumber(view, engine::meta::kConsistentIndex));
  return LogIndex(index);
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

StatusOr<snapshot::Membership> StoredMembership(const engine::View& view) {
  return StoredMembership(
      [&view](engine::Table table) { return ListTable(view, table); });
}

StatusOr<raft::ConfState> StoredConfState(
    const engine::View& view, const snapshot::Membership& membership) {
  ASSIGN_OR_RETURN(const auto json,
                   view.Get(engine::Table::kMeta, engine::meta::kConfState));
  StatusOr<raft::ConfState> stored =
      snapshot::DecodeConfStateJson(json.value_or(""));
  if (stored.ok()) return stored;
  raft::ConfState state;
  for (const auto& [id, member] : membership.members) {
    (member.is_learner ? state.learners : state.voters).push_back(id);
  }
  return state;
}

StatusOr<std::string> StoredClusterVersion(const TableLister& list) {
  ASSIGN_OR_RETURN(const TableRows cluster, list(engine::Table::kCluster));
  for (const auto& [key, value] : cluster) {
    if (key == kClusterVersionKey) return value;
  }
  return std::string();
}

StatusOr<std::string> StoredClusterVersion(const engine::View& view) {
  return StoredClusterVersion(
      [&view](engine::Table table) { return ListTable(view, table); });
}

Status CheckMembersMatch(const snapshot::Membership& membership,
                         const raft::ConfState& conf_state) {
  std::set<MemberId> counted(conf_state.voters.begin(),
                             conf_state.voters.end());
  counted.insert(conf_state.learners.begin(), conf_state.learners.end());
  for (const auto& [id, member] : membership.members) {
    const bool votes = std::ranges::count(conf_state.voters, id) > 0;
    if (counted.erase(id) == 0 || (votes && member.is_learner)) {
      return DataLossError(Format(
          "the members table and raft's configuration disagree on member {}",
          HexId(id.value())));
    }
  }
  if (counted.empty()) return Status::Ok();
  return DataLossError(Format("the members table lacks member {}",
                              HexId(counted.begin()->value())));
}

}  // namespace strata::node
