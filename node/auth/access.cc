#include "node/auth/access.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "node/common/errors.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

template <typename Request>
KeyRange RangeOf(const Request& request) {
  return {.key = request.key(), .end = request.range_end()};
}

// Whether the request requires the root role.
bool NeedsRoot(const InternalRaftRequest& request) {
  return request.has_auth_enable() || request.has_auth_disable() ||
         request.has_auth_user_add() || request.has_auth_user_delete() ||
         request.has_auth_user_change_password() ||
         request.has_auth_user_grant_role() ||
         request.has_auth_user_revoke_role() || request.has_auth_user_list() ||
         request.has_auth_role_add() || request.has_auth_role_delete() ||
         request.has_auth_role_grant_permission() ||
         request.has_auth_role_revoke_permission() ||
         request.has_auth_role_list();
}

}  // namespace

Status Access::CheckRead(const KeyRange& range) const {
  if (!limited_) return Status::Ok();
  RETURN_IF_ERROR(refused_);
  return account_->is_root || account_->read.Covers(range)
             ? Status::Ok()
             : errors::PermissionDenied();
}

Status Access::CheckWrite(const KeyRange& range) const {
  if (!limited_) return Status::Ok();
  RETURN_IF_ERROR(refused_);
  return account_->is_root || account_->write.Covers(range)
             ? Status::Ok()
             : errors::PermissionDenied();
}

Status Access::CheckUser() const {
  return limited_ && caller_.user.empty() ? errors::UserEmpty() : Status::Ok();
}

Status Access::CheckRoot() const {
  if (!limited_) return Status::Ok();
  RETURN_IF_ERROR(CheckUser());
  if (account_ == nullptr) return errors::UserNotFound();
  return account_->is_root ? Status::Ok() : errors::PermissionDenied();
}

bool Access::HasRole(const std::string& role) const {
  return account_ != nullptr &&
         std::ranges::find(account_->roles, role) != account_->roles.end();
}

// Runs for every put on a lease while all writes wait. So it looks at one key
// in each granted range, not at every key of the lease.
Status Access::CheckLease(const engine::LeaseTable& leases, LeaseId id,
                          KeyPermissions Account::* permissions) const {
  if (id == LeaseId(0) || CheckRoot().ok()) return Status::Ok();
  std::string_view from;
  while (const std::optional<std::string> key = leases.KeyFrom(id, from)) {
    RETURN_IF_ERROR(refused_);
    const KeyPermissions& granted = (*account_).*permissions;
    if (!granted.Covers({.key = *key})) return errors::PermissionDenied();
    from = granted.GrantedUntil(*key);
    if (from.empty()) break;
  }
  return Status::Ok();
}

Status Access::CheckLeaseWrite(const engine::LeaseTable& leases,
                               LeaseId id) const {
  return CheckLease(leases, id, &Account::write);
}

Status Access::CheckLeaseRead(const engine::LeaseTable& leases,
                              LeaseId id) const {
  return CheckLease(leases, id, &Account::read);
}

// Attaching a key to a lease requires write permission for all of the lease's
// keys. Otherwise the caller could get its key deleted with them.
Status Access::Check(const etcdserverpb::PutRequest& put,
                     const engine::LeaseTable& leases) const {
  RETURN_IF_ERROR(CheckWrite({.key = put.key()}));
  RETURN_IF_ERROR(CheckLeaseWrite(leases, LeaseId(put.lease())));
  return put.prev_kv() ? CheckRead({.key = put.key()}) : Status::Ok();
}

Status Access::Check(const etcdserverpb::DeleteRangeRequest& erase) const {
  RETURN_IF_ERROR(CheckWrite(RangeOf(erase)));
  return erase.prev_kv() ? CheckRead(RangeOf(erase)) : Status::Ok();
}

Status Access::CheckAll(const google::protobuf::RepeatedPtrField<
                            etcdserverpb::RequestOp>& operations,
                        const engine::LeaseTable& leases) const {
  for (const etcdserverpb::RequestOp& operation : operations) {
    if (operation.has_request_range()) {
      RETURN_IF_ERROR(CheckRead(RangeOf(operation.request_range())));
    } else if (operation.has_request_put()) {
      RETURN_IF_ERROR(Check(operation.request_put(), leases));
    } else if (operation.has_request_delete_range()) {
      RETURN_IF_ERROR(Check(operation.request_delete_range()));
    } else if (operation.has_request_txn()) {
      RETURN_IF_ERROR(Check(operation.request_txn(), leases));
    }
  }
  return Status::Ok();
}

// Checks both branches, or a denial would reveal the result of the compare.
Status Access::Check(const etcdserverpb::TxnRequest& txn,
                     const engine::LeaseTable& leases) const {
  if (!limited_) return Status::Ok();
  for (const etcdserverpb::Compare& compare : txn.compare()) {
    RETURN_IF_ERROR(CheckRead(RangeOf(compare)));
  }
  RETURN_IF_ERROR(CheckAll(txn.success(), leases));
  return CheckAll(txn.failure(), leases);
}

Status Access::Check(const InternalRaftRequest& request,
                     const engine::LeaseTable& leases) const {
  if (!limited_) return Status::Ok();
  if (request.has_put()) return Check(request.put(), leases);
  if (request.has_txn()) return Check(request.txn(), leases);
  if (request.has_delete_range()) return Check(request.delete_range());
  if (request.has_range()) return CheckRead(RangeOf(request.range()));
  if (request.has_lease_revoke()) {
    return CheckLeaseWrite(leases, LeaseId(request.lease_revoke().id()));
  }
  if (NeedsRoot(request)) return CheckRoot();
  if (request.has_auth_user_get()) {
    return request.auth_user_get().name() == caller_.user ? Status::Ok()
                                                          : CheckRoot();
  }
  if (request.has_auth_role_get()) {
    return HasRole(request.auth_role_get().role()) ? Status::Ok() : CheckRoot();
  }
  return Status::Ok();
}

}  // namespace strata::node
