#include "server/directory/repair_tables.h"

#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "engine/meta.h"
#include "server/state/cluster.h"

namespace strata {
namespace {

using Records = std::map<std::string, std::string>;

// Members are compared by what their JSON says: etcd's has fields of its own.
bool Says(Table table, const std::string& record, const std::string& wanted) {
  if (record == wanted) return true;
  if (table != Table::kMembers) return false;
  const auto member = DecodeMemberJson(record);
  return member.ok() && EncodeMemberJson(*member) == wanted;
}

// Makes `table` hold exactly the records in `wanted`.
StatusOr<size_t> Repair(Table table, const Records& wanted, Store* store) {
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
                            Store* store) {
  ASSIGN_OR_RETURN(const auto there, store->Get(Table::kMeta, key));
  if (there == wanted) return 0;
  if (wanted) {
    store->PutRecord(Table::kMeta, key, *wanted);
  } else {
    store->EraseRecord(Table::kMeta, key);
  }
  return 1;
}

}  // namespace

StatusOr<size_t> RepairTables(const Membership& membership,
                              const raft::ConfState& counted, Store* store) {
  Records members, removed;
  for (const auto& [id, member] : membership.members) {
    members[HexId(id.value())] = EncodeMemberJson(member);
  }
  for (const MemberId id : membership.removed) {
    removed[HexId(id.value())] = kRemovedMark;
  }
  ASSIGN_OR_RETURN(size_t wrong, Repair(Table::kMembers, members, store));
  ASSIGN_OR_RETURN(const size_t marks,
                   Repair(Table::kMembersRemoved, removed, store));
  ASSIGN_OR_RETURN(
      const size_t state,
      RepairMeta(meta::kConfState, EncodeConfStateJson(counted), store));
  ASSIGN_OR_RETURN(
      const size_t version,
      RepairMeta(meta::kStorageVersion,
                 StorageVersion(membership.cluster_version), store));
  return wrong + marks + state + version;
}

}  // namespace strata
