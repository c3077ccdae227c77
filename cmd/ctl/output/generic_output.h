#ifndef STRATA_CMD_CTL_OUTPUT_GENERIC_OUTPUT_H_
#define STRATA_CMD_CTL_OUTPUT_GENERIC_OUTPUT_H_

#include "cmd/ctl/output/output.h"

namespace strata::ctl {

// The base of formats that print nearly all responses alike, as a message with
// fields.
class GenericOutput : public Output {
 public:
  Status Get(const etcdserverpb::RangeResponse& answer) override {
    return Any(answer);
  }
  Status Put(const etcdserverpb::PutResponse& answer) override {
    return Any(answer);
  }
  Status Delete(const etcdserverpb::DeleteRangeResponse& answer) override {
    return Any(answer);
  }
  Status Txn(const etcdserverpb::TxnResponse& answer) override {
    return Any(answer);
  }
  Status Watch(const etcdserverpb::WatchResponse& answer) override {
    return Any(answer);
  }
  Status Grant(const etcdserverpb::LeaseGrantResponse& answer) override {
    return Any(answer);
  }
  Status Revoke(int64_t /*lease*/,
                const etcdserverpb::LeaseRevokeResponse& answer) override {
    return Any(answer);
  }
  Status KeepAlive(
      const etcdserverpb::LeaseKeepAliveResponse& answer) override {
    return Any(answer);
  }
  Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                    bool /*keys*/) override {
    return Any(answer);
  }
  Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) override {
    return Any(answer);
  }
  Status MemberAdd(const etcdserverpb::MemberAddResponse& answer) override {
    return Any(answer);
  }
  Status MemberRemove(
      uint64_t /*member*/,
      const etcdserverpb::MemberRemoveResponse& answer) override {
    return Any(answer);
  }
  Status MemberUpdate(
      uint64_t /*member*/,
      const etcdserverpb::MemberUpdateResponse& answer) override {
    return Any(answer);
  }
  Status MemberPromote(
      uint64_t /*member*/,
      const etcdserverpb::MemberPromoteResponse& answer) override {
    return Any(answer);
  }
  Status MemberList(const etcdserverpb::MemberListResponse& answer) override {
    return Any(answer);
  }
  Status MoveLeader(uint64_t /*leader*/, uint64_t /*target*/,
                    const etcdserverpb::MoveLeaderResponse& answer) override {
    return Any(answer);
  }
  Status Alarm(const etcdserverpb::AlarmResponse& answer) override {
    return Any(answer);
  }
  Status DowngradeValidate(
      const etcdserverpb::DowngradeResponse& answer) override {
    return Any(answer);
  }
  Status DowngradeEnable(
      const etcdserverpb::DowngradeResponse& answer) override {
    return Any(answer);
  }
  Status DowngradeCancel(
      const etcdserverpb::DowngradeResponse& answer) override {
    return Any(answer);
  }
  Status AuthStatus(const etcdserverpb::AuthStatusResponse& answer) override {
    return Any(answer);
  }
  Status RoleAdd(std::string_view /*role*/,
                 const etcdserverpb::AuthRoleAddResponse& answer) override {
    return Any(answer);
  }
  Status RoleGet(std::string_view /*role*/,
                 const etcdserverpb::AuthRoleGetResponse& answer) override {
    return Any(answer);
  }
  Status RoleDelete(
      std::string_view /*role*/,
      const etcdserverpb::AuthRoleDeleteResponse& answer) override {
    return Any(answer);
  }
  Status RoleList(const etcdserverpb::AuthRoleListResponse& answer) override {
    return Any(answer);
  }
  Status RoleGrantPermission(
      std::string_view /*role*/,
      const etcdserverpb::AuthRoleGrantPermissionResponse& answer) override {
    return Any(answer);
  }
  Status RoleRevokePermission(
      std::string_view /*role*/, std::string_view /*key*/,
      std::string_view /*range_end*/,
      const etcdserverpb::AuthRoleRevokePermissionResponse& answer) override {
    return Any(answer);
  }
  Status UserAdd(std::string_view /*user*/,
                 const etcdserverpb::AuthUserAddResponse& answer) override {
    return Any(answer);
  }
  Status UserGet(std::string_view /*user*/,
                 const etcdserverpb::AuthUserGetResponse& answer) override {
    return Any(answer);
  }
  Status UserList(const etcdserverpb::AuthUserListResponse& answer) override {
    return Any(answer);
  }
  Status UserChangePassword(
      const etcdserverpb::AuthUserChangePasswordResponse& answer) override {
    return Any(answer);
  }
  Status UserGrantRole(
      std::string_view /*user*/, std::string_view /*role*/,
      const etcdserverpb::AuthUserGrantRoleResponse& answer) override {
    return Any(answer);
  }
  Status UserRevokeRole(
      std::string_view /*user*/, std::string_view /*role*/,
      const etcdserverpb::AuthUserRevokeRoleResponse& answer) override {
    return Any(answer);
  }
  Status UserDelete(
      std::string_view /*user*/,
      const etcdserverpb::AuthUserDeleteResponse& answer) override {
    return Any(answer);
  }

 protected:
  using Output::Output;

  virtual Status Any(const google::protobuf::Message& answer) = 0;
};

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_OUTPUT_GENERIC_OUTPUT_H_
