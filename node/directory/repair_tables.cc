#include "node/directory/repair_tables.h"

#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "engine/meta.h"
#include "node/state/cluster.h"

namespace strata::node {
namespace {

using Records = std::map<std::string, std::string>;

// Compares members by their decoded fields, because etcd's JSON has extra ones.
bool Says(engine::Table table, const std::string& record,
          const std::string& wanted) {
  if (record == wanted) return true;
  if (table != engine::Table::kMembers) return false;
  const auto member = snapshot::DecodeMemberJson(record);
  return member.ok() && snapshot::EncodeMemberJson(*member) == wanted;
}

// Makes `table` hold exactly the records in `wanted`.
StatusOr<size_t> Repair(engine::Table table, const Records& wanted,
                        engine::Store* store) {
  ASSIGN_OR_RETURN(const auto list, store->List(table));
  const Records there(list.begin(), list.end());
  size_t wrong = 0;
  for (const auto& [key, record] : there) {
    if (wanted.contains(key)) continue;
    store->EraseRecord(table, key);
    ++wrong;
  }
  for (const auto& [key, record] : wanted) {
    const auto found = there.find(key);
    if (found != there.end() && Says(table, found->second, record)) continue;
    store->PutRecord(table, key, record);
    ++wrong;
  }
  return wrong;
}

// Sets the record to `wanted`, or erases it if `wanted` is nullopt.
StatusOr<size_t> RepairMeta(std::string_view key,
                            const std::optional<std::string>& wanted,
                            engine::Store* store) {
  ASSIGN_OR_RETURN(const auto there, store->Get(engine::Table::kMeta, key));
  if (there == wanted) return 0;
  if (wanted) {
    store->PutRecord(engine::Table::kMeta, key, *wanted);
  } else {
    store->EraseRecord(engine::Table::kMeta, key);
  }
  return 1;
}

}  // namespace

StatusOr<size_t> RepairTables(const snapshot::Membership& membership,
                              const raft::ConfState& counted,
                              engine::Store* store) {
  Records members, removed;
  for (const auto& [id, member] : membership.members) {
    members[HexId(id.value())] = snapshot::EncodeMemberJson(member);
  }
  for (const MemberId id : membership.removed) {
    removed[HexId(id.value())] = kRemovedMark;
  }
  ASSIGN_OR_RETURN(size_t wrong,
                   Repair(engine::Table::kMembers, members, store));
  ASSIGN_OR_RETURN(const size_t marks,
                   Repair(engine::Table::kMembersRemoved, removed, store));
  ASSIGN_OR_RETURN(const size_t state,
                   RepairMeta(engine::meta::kConfState,
                              snapshot::EncodeConfStateJson(counted), store));
  ASSIGN_OR_RETURN(
      const size_t version,
      RepairMeta(engine::meta::kStorageVersion,
                 StorageVersion(membership.cluster_version), store));
  return wrong + marks + state + version;
}

}  // namespace strata::node
