#include "extras/archive/restore/compare.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/format.h"
#include "engine/store/lease_table.h"

namespace strata::archive {
namespace {

// Members may have different minimum TTLs.
std::map<LeaseId, int64_t> LeaseTtls(const engine::Store& store,
                                     int64_t least) {
  std::map<LeaseId, int64_t> ttls;
  for (const engine::LeaseRecord& lease : store.leases().List()) {
    ttls[lease.id] = std::max(lease.ttl_seconds, least);
  }
  return ttls;
}

// The users, the roles, and whether auth is enabled.
StatusOr<std::vector<std::pair<std::string, std::string>>> AuthRows(
    const engine::Store& store, bool with_passwords) {
  ASSIGN_OR_RETURN(auto rows, store.List(engine::Table::kAuthUsers));
  for (auto& [name, record] : rows) {
    if (!with_passwords) record.clear();
  }
  ASSIGN_OR_RETURN(const auto roles, store.List(engine::Table::kAuthRoles));
  rows.insert(rows.end(), roles.begin(), roles.end());
  ASSIGN_OR_RETURN(const auto enabled,
                   store.Get(engine::Table::kAuth, "authEnabled"));
  rows.emplace_back("", enabled == "\1" ? "enabled" : "");
  return rows;
}

std::string HashText(const engine::HashKvResult& hash) {
  return Format("hash {} at revision {}, compacted at {}", hash.hash,
                hash.current,
                std::max<int64_t>(hash.compact_revision.value(), 0));
}

}  // namespace

StatusOr<std::string> DifferenceOf(const Replayer& a, const Replayer& b) {
  ASSIGN_OR_RETURN(const auto a_hash, a.store().HashKv(Revision()));
  ASSIGN_OR_RETURN(const auto b_hash, b.store().HashKv(Revision()));
  if (HashText(a_hash) != HashText(b_hash)) {
    return Format("the keys differ ({}; {})", HashText(a_hash),
                  HashText(b_hash));
  }
  const int64_t least = std::max(a.manifest().settings.min_lease_ttl_seconds,
                                 b.manifest().settings.min_lease_ttl_seconds);
  if (LeaseTtls(a.store(), least) != LeaseTtls(b.store(), least)) {
    return std::string("the leases differ");
  }
  // Where the log has passwords, each member makes its own hashes of them.
  const bool with_passwords =
      !a.level().LogsPasswords() && !b.level().LogsPasswords();
  ASSIGN_OR_RETURN(const auto a_auth, AuthRows(a.store(), with_passwords));
  ASSIGN_OR_RETURN(const auto b_auth, AuthRows(b.store(), with_passwords));
  return std::string(a_auth == b_auth ? "" : "the users or roles differ");
}

}  // namespace strata::archive
