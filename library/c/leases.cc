// The exported functions for leases.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "library/c/store.h"

namespace strata::c {
namespace {

struct LeaseInfo : Object {
  LeaseStatus status;
  std::vector<strata_bytes> keys;
  strata_lease_info info = {};
};

struct LeaseList : Object {
  std::vector<int64_t> ids;
  strata_lease_list list = {};
};

StatusOr<const strata_lease_info*> GetLeaseInfo(const Db& db, LeaseId id) {
  const auto lease = std::make_shared<LeaseInfo>();
  ASSIGN_OR_RETURN(lease->status, db.GetLease(id));
  for (const std::string& key : lease->status.keys) {
    lease->keys.push_back({key.data(), key.size()});
  }
  lease->info = {
      .ttl_seconds = lease->status.ttl_seconds,
      .remaining_ms = lease->status.left / std::chrono::milliseconds(1),
      .keys = lease->keys.data(),
      .key_count = lease->keys.size()};
  return Publish(&lease->info, lease);
}

StatusOr<const strata_lease_list*> GetLeaseList(const StorePtr& store) {
  ASSIGN_OR_RETURN(const std::vector<LeaseId> ids, store->db()->ListLeases());
  const auto leases = std::make_shared<LeaseList>();
  leases->ids.reserve(ids.size());
  for (const LeaseId id : ids) leases->ids.push_back(id.value());
  leases->list = {.ids = leases->ids.data(), .count = ids.size()};
  return Publish(&leases->list, leases);
}

}  // namespace

extern "C" {

const strata_error* strata_lease_grant(strata_db* db, int64_t ttl_seconds,
                                       int64_t requested_id, int64_t* id) {
  return With<Store>(db, id, [&](const StorePtr& store) -> StatusOr<int64_t> {
    ASSIGN_OR_RETURN(
        const LeaseId granted,
        store->db()->GrantLease(ttl_seconds, LeaseId(requested_id)));
    return granted.value();
  });
}

const strata_error* strata_lease_keep_alive(strata_db* db, int64_t id,
                                            int64_t* ttl_seconds) {
  int64_t unused = 0;
  return With<Store>(db, ttl_seconds != nullptr ? ttl_seconds : &unused,
                     [&](const StorePtr& store) {
                       return store->db()->KeepLeaseAlive(LeaseId(id));
                     });
}

const strata_error* strata_lease_revoke(strata_db* db, int64_t id) {
  return With<Store>(db, [&](const StorePtr& store) {
    return store->db()->RevokeLease(LeaseId(id));
  });
}

const strata_error* strata_lease_get(strata_db* db, int64_t id,
                                     const strata_lease_info** info) {
  return With<Store>(db, info, [&](const StorePtr& store) {
    return GetLeaseInfo(*store->db(), LeaseId(id));
  });
}

const strata_error* strata_leases(strata_db* db,
                                  const strata_lease_list** list) {
  return With<Store>(db, list, GetLeaseList);
}

}  // extern "C"
}  // namespace strata::c
