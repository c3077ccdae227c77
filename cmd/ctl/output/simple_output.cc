#include "base/bytes.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/ctl/output/formats.h"
#include "cmd/ctl/output/permissions.h"
#include "cmd/ctl/output/rows.h"
#include "cmd/ctl/output/text.h"
#include "node/common/message_text.h"

namespace strata::ctl {
namespace {

class SimpleOutput : public Output {
 public:
  explicit SimpleOutput(const OutputOptions& options) : Output(options) {}

  void PrintValuesOnly() override { values_only_ = true; }

  Status Confirm(std::string_view sentence,
                 const google::protobuf::Message& /*answer*/) override {
    return Print(sentence);
  }

  Status Get(const etcdserverpb::RangeResponse& answer) override {
    for (const auto& kv : answer.kvs()) PrintKeyValue(kv);
    return Status::Ok();
  }
  Status Put(const etcdserverpb::PutResponse& answer) override {
    Say("OK");
    if (answer.has_prev_kv()) PrintKeyValue(answer.prev_kv());
    return Status::Ok();
  }
  Status Delete(const etcdserverpb::DeleteRangeResponse& answer) override {
    out() << answer.deleted() << "\n";
    for (const auto& kv : answer.prev_kvs()) PrintKeyValue(kv);
    return Status::Ok();
  }
  Status Txn(const etcdserverpb::TxnResponse& answer) override;
  Status Watch(const etcdserverpb::WatchResponse& answer) override;

  Status Grant(const etcdserverpb::LeaseGrantResponse& answer) override {
    return Print("lease ", LeaseText(answer.id()), " granted with TTL(",
                 answer.ttl(), "s)");
  }
  Status Revoke(int64_t lease,
                const etcdserverpb::LeaseRevokeResponse& /*answer*/) override {
    return Print("lease ", LeaseText(lease), " revoked");
  }
  Status KeepAlive(
      const etcdserverpb::LeaseKeepAliveResponse& answer) override {
    return Print("lease ", LeaseText(answer.id()), " keepalived with TTL(",
                 answer.ttl(), ")");
  }
  Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                    bool keys) override;
  Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) override {
    out() << "found " << answer.leases_size() << " leases\n";
    for (const auto& lease : answer.leases()) Say(LeaseText(lease.id()));
    return Status::Ok();
  }

  Status MemberAdd(const etcdserverpb::MemberAddResponse& answer) override {
    const bool learner = answer.member().islearner() && Since(Release::k3_6);
    return PrintMember(answer.member().id(),
                       learner ? "added as learner to" : "added to", answer);
  }
  Status MemberRemove(
      uint64_t member,
      const etcdserverpb::MemberRemoveResponse& answer) override {
    return PrintMember(member, "removed from", answer);
  }
  Status MemberUpdate(
      uint64_t member,
      const etcdserverpb::MemberUpdateResponse& answer) override {
    return PrintMember(member, "updated in", answer);
  }
  Status MemberPromote(
      uint64_t member,
      const etcdserverpb::MemberPromoteResponse& answer) override {
    return PrintMember(member, "promoted in", answer);
  }
  Status MemberList(const etcdserverpb::MemberListResponse& answer) override {
    return PrintRows(MembersList(answer));
  }
  Status MoveLeader(
      uint64_t leader, uint64_t target,
      const etcdserverpb::MoveLeaderResponse& /*answer*/) override {
    return Print("Leadership transferred from ", HexId(leader), " to ",
                 HexId(target));
  }

  Status Health(const std::vector<EndpointHealth>& endpoints) override;
  Status Statuses(const std::vector<EndpointStatus>& endpoints) override {
    return PrintRows(StatusList(endpoints, options().release));
  }
  Status HashKv(const std::vector<EndpointHashKv>& endpoints) override {
    return PrintRows(HashKvList(endpoints, options().release));
  }
  Status Alarm(const etcdserverpb::AlarmResponse& answer) override;

  Status AuthStatus(const etcdserverpb::AuthStatusResponse& answer) override {
    Say(answer.enabled() ? "Authentication Status: true"
                         : "Authentication Status: false");
    return Print("AuthRevision: ", answer.authrevision());
  }
  Status RoleGet(std::string_view role,
                 const etcdserverpb::AuthRoleGetResponse& answer) override {
    out() << PermissionsText(role, answer, options().release);
    return Status::Ok();
  }
  Status RoleList(const etcdserverpb::AuthRoleListResponse& answer) override {
    for (const std::string& role : answer.roles()) Say(role);
    return Status::Ok();
  }
  Status RoleRevokePermission(
      std::string_view role, std::string_view key, std::string_view range_end,
      const etcdserverpb::AuthRoleRevokePermissionResponse& /*answer*/)
      override {
    if (range_end.empty()) {
      return Print("Permission of key ", key, " is revoked from role ", role);
    }
    return Print("Permission of range ", RangeText(key, range_end),
                 " is revoked from role ", role);
  }

  Status UserGet(std::string_view user,
                 const etcdserverpb::AuthUserGetResponse& answer) override {
    out() << "User: " << user << "\nRoles:";
    for (const std::string& role : answer.roles()) out() << " " << role;
    return Print();
  }
  Status UserList(const etcdserverpb::AuthUserListResponse& answer) override {
    for (const std::string& user : answer.users()) Say(user);
    return Status::Ok();
  }

 private:
  // Prints the parts as one line.
  template <typename... Parts>
  Status Print(const Parts&... parts) {
    (out() << ... << parts) << "\n";
    return Status::Ok();
  }

  template <typename Answer>
  Status PrintMember(uint64_t member, const char* what, const Answer& answer) {
    return Print("Member ", PaddedId(member), " ", what, " cluster ",
                 PaddedId(answer.header().cluster_id()));
  }

  Status PrintRows(const List& list) {
    for (const Row& row : list.rows) Say(Join(row, ", "));
    return Status::Ok();
  }

  void PrintKeyValue(const mvccpb::KeyValue& kv) {
    const bool hex = options().hex;
    if (!values_only_) Say(hex ? HexEscaped(kv.key()) : kv.key());
    Say(hex ? HexEscaped(kv.value()) : kv.value());
  }

  bool values_only_ = false;
};

Status SimpleOutput::Txn(const etcdserverpb::TxnResponse& answer) {
  Say(answer.succeeded() ? "SUCCESS" : "FAILURE");
  for (const auto& one : answer.responses()) {
    Say("");
    Status status;
    if (one.has_response_range()) {
      status = Get(one.response_range());
    } else if (one.has_response_put()) {
      status = Put(one.response_put());
    } else if (one.has_response_delete_range()) {
      status = Delete(one.response_delete_range());
    } else {
      status = Print("unexpected response ", node::MessageText(one));
    }
    if (!status.ok()) return status;
  }
  return Status::Ok();
}

Status SimpleOutput::Watch(const etcdserverpb::WatchResponse& answer) {
  for (const auto& event : answer.events()) {
    Say(mvccpb::Event::EventType_Name(event.type()));
    if (event.has_prev_kv()) PrintKeyValue(event.prev_kv());
    PrintKeyValue(event.kv());
  }
  return Status::Ok();
}

Status SimpleOutput::TimeToLive(
    const etcdserverpb::LeaseTimeToLiveResponse& answer, bool keys) {
  const std::string lease = LeaseText(answer.id());
  if (answer.grantedttl() == 0 && answer.ttl() == -1) {
    return Print("lease ", lease, " already expired");
  }
  out() << "lease " << lease << " granted with TTL(" << answer.grantedttl()
        << "s), remaining(" << answer.ttl() << "s)";
  if (keys) out() << ", attached keys(" << ListText(answer.keys()) << ")";
  return Print();
}

Status SimpleOutput::Health(const std::vector<EndpointHealth>& endpoints) {
  for (const EndpointHealth& one : endpoints) {
    if (one.error.empty()) {
      std::ostream& to = Since(Release::k3_5) ? out() : err();
      to << one.endpoint
         << " is healthy: successfully committed proposal: took = " << one.took
         << "\n";
    } else {
      err() << one.endpoint
            << " is unhealthy: failed to commit proposal: " << one.error
            << "\n";
    }
  }
  return Status::Ok();
}

Status SimpleOutput::Alarm(const etcdserverpb::AlarmResponse& answer) {
  for (const auto& alarm : answer.alarms()) {
    // Protobuf's text format, in which older releases end each field with a
    // space.
    Row fields;
    if (alarm.memberid() != 0) {
      fields.push_back("memberID:" + std::to_string(alarm.memberid()));
    }
    if (alarm.alarm() != etcdserverpb::NONE) {
      fields.push_back("alarm:" + etcdserverpb::AlarmType_Name(alarm.alarm()));
    }
    const bool ends = !fields.empty() && !Since(Release::k3_7);
    Say(Join(fields, " ") + (ends ? " " : ""));
  }
  return Status::Ok();
}

}  // namespace

std::unique_ptr<Output> NewSimpleOutput(const OutputOptions& options) {
  return std::make_unique<SimpleOutput>(options);
}

}  // namespace strata::ctl
