#include "base/bytes.h"
#include "base/text.h"
#include "cmd/ctl/output/formats.h"
#include "cmd/ctl/output/text.h"
#include "node/common/message_text.h"

namespace strata::ctl {
namespace {

using google::protobuf::Message;

// A line for each field: "Revision" : 5
class FieldsOutput : public Output {
 public:
  explicit FieldsOutput(const OutputOptions& options) : Output(options) {}

  Status Get(const etcdserverpb::RangeResponse& answer) override;
  Status Put(const etcdserverpb::PutResponse& answer) override;
  Status Delete(const etcdserverpb::DeleteRangeResponse& answer) override;
  Status Txn(const etcdserverpb::TxnResponse& answer) override;
  Status Watch(const etcdserverpb::WatchResponse& answer) override;

  Status Grant(const etcdserverpb::LeaseGrantResponse& answer) override {
    return PrintLease(answer);
  }
  Status KeepAlive(
      const etcdserverpb::LeaseKeepAliveResponse& answer) override {
    return PrintLease(answer);
  }
  Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                    bool /*keys*/) override;
  Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) override;

  Status MemberList(const etcdserverpb::MemberListResponse& answer) override;
  Status Health(const std::vector<EndpointHealth>& endpoints) override;
  Status Statuses(const std::vector<EndpointStatus>& endpoints) override;
  Status HashKv(const std::vector<EndpointHashKv>& endpoints) override;
  Status Alarm(const etcdserverpb::AlarmResponse& answer) override;

  Status RoleGet(std::string_view role,
                 const etcdserverpb::AuthRoleGetResponse& answer) override;
  Status RoleList(const etcdserverpb::AuthRoleListResponse& answer) override;

 private:
  // For all other responses: prints only the header, if there is one.
  Status Any(const Message& answer) override;

  template <typename Value>
  void Print(std::string_view name, const Value& value) {
    out() << '"' << name << "\" : " << value << "\n";
  }
  void PrintBool(std::string_view name, bool value) {
    Print(name, value ? "true" : "false");
  }
  bool HexIds() const { return options().hex && Since(Release::k3_6); }
  void PrintId(std::string_view name, uint64_t id) {
    Print(name, HexIds() ? HexId(id) : std::to_string(id));
  }
  void PrintLeaseId(const std::string& name, int64_t lease) {
    Print(name, HexIds() ? LeaseText(lease) : std::to_string(lease));
  }
  void PrintHeader(const etcdserverpb::ResponseHeader& header);
  void PrintKeyValue(const std::string& prefix, const mvccpb::KeyValue& kv);

  template <typename Answer>
  Status PrintLease(const Answer& answer) {
    PrintHeader(answer.header());
    PrintLeaseId("ID", answer.id());
    Print("TTL", answer.ttl());
    return Status::Ok();
  }
};

Status FieldsOutput::Any(const Message& answer) {
  constexpr std::string_view kRefused[] = {
      "AuthStatusResponse",   "AuthUserGetResponse",  "AuthUserListResponse",
      "DowngradeResponse",    "MemberAddResponse",    "MemberPromoteResponse",
      "MemberRemoveResponse", "MemberUpdateResponse", "MoveLeaderResponse",
  };
  for (const auto& name : kRefused) {
    if (answer.GetDescriptor()->name() == name) return Refuse();
  }
  const auto* header = answer.GetDescriptor()->FindFieldByName("header");
  PrintHeader(dynamic_cast<const etcdserverpb::ResponseHeader&>(
      answer.GetReflection()->GetMessage(answer, header)));
  return Status::Ok();
}

void FieldsOutput::PrintHeader(const etcdserverpb::ResponseHeader& header) {
  PrintId("ClusterID", header.cluster_id());
  PrintId("MemberID", header.member_id());
  if (header.revision() > 0 || !Since(Release::k3_6)) {
    Print("Revision", header.revision());
  }
  Print("RaftTerm", header.raft_term());
}

void FieldsOutput::PrintKeyValue(const std::string& prefix,
                                 const mvccpb::KeyValue& kv) {
  Print(prefix + "Key", Quoted(kv.key()));
  Print(prefix + "CreateRevision", kv.create_revision());
  Print(prefix + "ModRevision", kv.mod_revision());
  Print(prefix + "Version", kv.version());
  Print(prefix + "Value", Quoted(kv.value()));
  PrintLeaseId(prefix + "Lease", kv.lease());
}

Status FieldsOutput::Get(const etcdserverpb::RangeResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& kv : answer.kvs()) PrintKeyValue("", kv);
  PrintBool("More", answer.more());
  Print("Count", answer.count());
  return Status::Ok();
}

Status FieldsOutput::Put(const etcdserverpb::PutResponse& answer) {
  PrintHeader(answer.header());
  if (answer.has_prev_kv()) PrintKeyValue("Prev", answer.prev_kv());
  return Status::Ok();
}

Status FieldsOutput::Delete(const etcdserverpb::DeleteRangeResponse& answer) {
  PrintHeader(answer.header());
  Print("Deleted", answer.deleted());
  for (const auto& kv : answer.prev_kvs()) PrintKeyValue("Prev", kv);
  return Status::Ok();
}

Status FieldsOutput::Txn(const etcdserverpb::TxnResponse& answer) {
  PrintHeader(answer.header());
  PrintBool("Succeeded", answer.succeeded());
  for (const auto& one : answer.responses()) {
    Status status;
    if (one.has_response_range()) {
      status = Get(one.response_range());
    } else if (one.has_response_put()) {
      status = Put(one.response_put());
    } else if (one.has_response_delete_range()) {
      status = Delete(one.response_delete_range());
    } else {
      Print("Unknown", Quoted(node::MessageText(one)));
    }
    if (!status.ok()) return status;
  }
  return Status::Ok();
}

Status FieldsOutput::Watch(const etcdserverpb::WatchResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& event : answer.events()) {
    Print("Type", mvccpb::Event::EventType_Name(event.type()));
    if (event.has_prev_kv()) PrintKeyValue("Prev", event.prev_kv());
    PrintKeyValue("", event.kv());
  }
  return Status::Ok();
}

Status FieldsOutput::TimeToLive(
    const etcdserverpb::LeaseTimeToLiveResponse& answer, bool /*keys*/) {
  Status status = PrintLease(answer);
  Print("GrantedTTL", answer.grantedttl());
  for (const std::string& key : answer.keys()) Print("Key", Quoted(key));
  return status;
}

Status FieldsOutput::Leases(const etcdserverpb::LeaseLeasesResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& lease : answer.leases()) PrintLeaseId("ID", lease.id());
  return Status::Ok();
}

Status FieldsOutput::MemberList(
    const etcdserverpb::MemberListResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& member : answer.members()) {
    PrintId("ID", member.id());
    Print("Name", Quoted(member.name()));
    for (const auto& url : member.peerurls()) Print("PeerURL", Quoted(url));
    for (const auto& url : member.clienturls()) Print("ClientURL", Quoted(url));
    PrintBool("IsLearner", member.islearner());
    Say("");
  }
  return Status::Ok();
}

Status FieldsOutput::Health(const std::vector<EndpointHealth>& endpoints) {
  for (const EndpointHealth& one : endpoints) {
    Print("Endpoint", Quoted(one.endpoint));
    PrintBool("Health", one.health);
    Print("Took", one.took);
    Print("Error", one.error);
    Say("");
  }
  return Status::Ok();
}

Status FieldsOutput::Statuses(const std::vector<EndpointStatus>& endpoints) {
  const bool more = Since(Release::k3_6);
  for (const auto& [endpoint, status] : endpoints) {
    PrintHeader(status.header());
    Print("Version", Quoted(status.version()));
    if (more) Print("StorageVersion", Quoted(status.storageversion()));
    Print("DBSize", status.dbsize());
    if (more) {
      Print("DBSizeInUse", status.dbsizeinuse());
      Print("DBSizeQuota", status.dbsizequota());
    }
    Print("Leader", status.leader());
    PrintBool("IsLearner", status.islearner());
    Print("RaftIndex", status.raftindex());
    Print("RaftTerm", status.raftterm());
    Print("RaftAppliedIndex", status.raftappliedindex());
    Print("Errors", ListText(status.errors()));
    Print("Endpoint", Quoted(endpoint));
    if (more) {
      const auto& downgrade = status.downgradeinfo();
      Print("DowngradeTargetVersion", Quoted(downgrade.targetversion()));
      PrintBool("DowngradeEnabled", downgrade.enabled());
    }
    Say("");
  }
  return Status::Ok();
}

Status FieldsOutput::HashKv(const std::vector<EndpointHashKv>& endpoints) {
  for (const auto& [endpoint, answer] : endpoints) {
    PrintHeader(answer.header());
    Print("Endpoint", Quoted(endpoint));
    Print("Hash", answer.hash());
    if (Since(Release::k3_6)) Print("HashRevision", answer.hash_revision());
    Say("");
  }
  return Status::Ok();
}

Status FieldsOutput::Alarm(const etcdserverpb::AlarmResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& alarm : answer.alarms()) {
    PrintId("MemberID", alarm.memberid());
    Print("AlarmType", etcdserverpb::AlarmType_Name(alarm.alarm()));
    Say("");
  }
  return Status::Ok();
}

Status FieldsOutput::RoleGet(std::string_view /*role*/,
                             const etcdserverpb::AuthRoleGetResponse& answer) {
  PrintHeader(answer.header());
  for (const auto& permission : answer.perm()) {
    // With two blanks, in every release.
    Print("PermType",
          " " + authpb::Permission::Type_Name(permission.permtype()));
    Print("Key", Quoted(permission.key()));
    Print("RangeEnd", Quoted(permission.range_end()));
  }
  return Status::Ok();
}

Status FieldsOutput::RoleList(
    const etcdserverpb::AuthRoleListResponse& answer) {
  PrintHeader(answer.header());
  out() << "\"Roles\" :";
  for (const std::string& role : answer.roles()) out() << " " << Quoted(role);
  out() << "\n";
  return Status::Ok();
}

}  // namespace

std::unique_ptr<Output> NewFieldsOutput(const OutputOptions& options) {
  return std::make_unique<FieldsOutput>(options);
}

}  // namespace strata::ctl
