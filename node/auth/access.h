#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/lease_table.h"
#include "node/auth/key_permissions.h"
#include "node/auth/tokens.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// A user with the combined permissions of its roles. Rebuilt when either
// changes.
struct Account {
  std::string password_hash = {};
  bool no_password = false;  // authenticates only by certificate
  std::vector<std::string> roles = {};
  bool is_root = false;  // has the role "root"
  KeyPermissions read = {};
  KeyPermissions write = {};
};

// One caller's permissions, as of the call to AuthStore::AccessOf. Errors match
// etcd's. A value.
class Access {
 public:
  // Allows everything: auth is off.
  Access() = default;
  // If `refused` is not OK, every check of keys returns it.
  Access(Caller caller, std::shared_ptr<const Account> account, Status refused)
      : limited_(true),
        caller_(std::move(caller)),
        account_(std::move(account)),
        refused_(std::move(refused)) {}

  // Whether auth was on.
  bool limited() const { return limited_; }
  // The caller; anonymous while auth is off.
  const Caller& caller() const { return caller_; }

  Status CheckRead(const KeyRange& range) const;
  Status CheckWrite(const KeyRange& range) const;
  // Check that the caller is authenticated, or has the role "root".
  Status CheckUser() const;
  Status CheckRoot() const;

  // Checks all keys that a request touches, including those of its leases.
  Status Check(const etcdserverpb::InternalRaftRequest& request,
               const engine::LeaseTable& leases) const;
  Status Check(const etcdserverpb::TxnRequest& txn,
               const engine::LeaseTable& leases) const;
  // Check all keys of the lease, which need not exist. As in etcd, root passes
  // even if users or roles have changed since its token was issued.
  Status CheckLeaseRead(const engine::LeaseTable& leases, LeaseId id) const;
  Status CheckLeaseWrite(const engine::LeaseTable& leases, LeaseId id) const;

 private:
  Status Check(const etcdserverpb::PutRequest& put,
               const engine::LeaseTable& leases) const;
  Status Check(const etcdserverpb::DeleteRangeRequest& erase) const;
  Status CheckAll(const google::protobuf::RepeatedPtrField<
                      etcdserverpb::RequestOp>& operations,
                  const engine::LeaseTable& leases) const;
  Status CheckLease(const engine::LeaseTable& leases, LeaseId id,
                    KeyPermissions Account::* permissions) const;
  bool HasRole(const std::string& role) const;

  bool limited_ = false;
  Caller caller_;
  std::shared_ptr<const Account> account_;  // null: there is no such user
  Status refused_;
};

}  // namespace strata::node
