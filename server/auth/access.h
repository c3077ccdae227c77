#ifndef STRATA_SERVER_AUTH_ACCESS_H_
#define STRATA_SERVER_AUTH_ACCESS_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/lease_table.h"
#include "proto/raft_internal.pb.h"
#include "server/auth/key_permissions.h"
#include "server/auth/tokens.h"

namespace strata::server {

// A user, and what the user's roles add up to. Made when one of them changes.
struct Account {
  std::string password_hash = {};
  bool no_password = false;  // only a certificate says who it is
  std::vector<std::string> roles = {};
  bool is_root = false;  // has the role "root"
  KeyPermissions read = {};
  KeyPermissions write = {};
};

// What one caller may do, as users and roles were when it was made
// (AuthStore::AccessOf). Refusals are etcd's. A value.
class Access {
 public:
  // Everything: auth is off.
  Access() = default;
  // `refused`: what every question about keys is answered with, if not OK.
  Access(Caller caller, std::shared_ptr<const Account> account, Status refused)
      : limited_(true),
        caller_(std::move(caller)),
        account_(std::move(account)),
        refused_(std::move(refused)) {}

  // Whether auth was on.
  bool limited() const { return limited_; }
  // Who it is about; nobody, while auth is off.
  const Caller& caller() const { return caller_; }

  Status CheckRead(const KeyRange& range) const;
  Status CheckWrite(const KeyRange& range) const;
  // Whether the caller is somebody, or has the role "root".
  Status CheckUser() const;
  Status CheckRoot() const;

  // All that a request touches; those of a lease are keys too.
  Status Check(const etcdserverpb::InternalRaftRequest& request,
               const engine::LeaseTable& leases) const;
  Status Check(const etcdserverpb::TxnRequest& txn,
               const engine::LeaseTable& leases) const;
  // All keys of the lease, which may be gone. As in etcd, root passes even if
  // users or roles have changed since its token was issued.
  Status CheckLeaseRead(const engine::LeaseTable& leases, LeaseId id) const;
  Status CheckLeaseWrite(const engine::LeaseTable& leases, LeaseId id) const;

 private:
  Status Check(const etcdserverpb::PutRequest& put,
               const engine::LeaseTable& leases) const;
  Status Check(const etcdserverpb::DeleteRangeRequest& erase) const;
  Status CheckAll(const google::protobuf::RepeatedPtrField<
                      etcdserverpb::RequestOp>& operations,
                  const engine::LeaseTable& leases) const;
  bool HasRole(const std::string& role) const;

  bool limited_ = false;
  Caller caller_;
  std::shared_ptr<const Account> account_;  // null: there is no such user
  Status refused_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_ACCESS_H_
