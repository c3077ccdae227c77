#include "base/base64.h"
#include "base/bytes.h"
#include "cmd/ctl/output/formats.h"
#include "cmd/ctl/output/message_json.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

class JsonOutput : public Output {
 public:
  explicit JsonOutput(const OutputOptions& options) : Output(options) {}

  Status Watch(const etcdserverpb::WatchResponse& answer) override;

  // Here the header's fields are at the top level.
  Status Grant(const etcdserverpb::LeaseGrantResponse& answer) override {
    return PrintFlat(answer, [&] {
      json_.Name("ID").Add(answer.id());
      json_.Name("TTL").Add(answer.ttl());
      json_.Name("Error").Add(answer.error());
    });
  }
  Status KeepAlive(
      const etcdserverpb::LeaseKeepAliveResponse& answer) override {
    return PrintFlat(answer, [&] {
      json_.Name("ID").Add(answer.id());
      json_.Name("TTL").Add(answer.ttl());
    });
  }
  Status TimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& answer,
                    bool keys) override;
  Status Leases(const etcdserverpb::LeaseLeasesResponse& answer) override;

  Status MemberAdd(const etcdserverpb::MemberAddResponse& answer) override {
    return PrintMembers(answer, &answer.member());
  }
  Status MemberRemove(
      uint64_t /*member*/,
      const etcdserverpb::MemberRemoveResponse& answer) override {
    return PrintMembers(answer);
  }
  Status MemberUpdate(
      uint64_t /*member*/,
      const etcdserverpb::MemberUpdateResponse& answer) override {
    return PrintMembers(answer);
  }
  Status MemberPromote(
      uint64_t /*member*/,
      const etcdserverpb::MemberPromoteResponse& answer) override {
    return PrintMembers(answer);
  }
  Status MemberList(const etcdserverpb::MemberListResponse& answer) override {
    if (!options().hex || Since(Release::k3_7) || !Since(Release::k3_5)) {
      return PrintMembers(answer);
    }
    return PrintOldHexMembers(answer);
  }

  Status Health(const std::vector<EndpointHealth>& endpoints) override;
  Status Statuses(const std::vector<EndpointStatus>& endpoints) override {
    return PrintList(endpoints, [this](const EndpointStatus& one) {
      json_.Name("Endpoint").Add(one.endpoint);
      json_.Name("Status");
      messages_.Add(one.status);
    });
  }
  Status HashKv(const std::vector<EndpointHashKv>& endpoints) override {
    return PrintList(endpoints, [this](const EndpointHashKv& one) {
      json_.Name("Endpoint").Add(one.endpoint);
      json_.Name("HashKV");
      messages_.Add(one.hash);
    });
  }

 private:
  Status Any(const google::protobuf::Message& answer) override {
    messages_.Add(answer);
    return PrintLine();
  }

  Status PrintLine() {
    out() << json_.Take() << "\n";
    return Status::Ok();
  }

  template <typename Answer, typename AddFields>
  Status PrintFlat(const Answer& answer, AddFields add_fields) {
    json_.Begin('{');
    messages_.AddFields(answer.header());
    add_fields();
    json_.End('}');
    return PrintLine();
  }

  template <typename Answer>
  Status PrintMembers(const Answer& answer,
                      const etcdserverpb::Member* member = nullptr);
  void AddHexMember(const etcdserverpb::Member& member);
  Status PrintOldHexMembers(const etcdserverpb::MemberListResponse& answer);

  template <typename Endpoint, typename AddFields>
  Status PrintList(const std::vector<Endpoint>& endpoints,
                   AddFields add_fields);

  void AddStrings(const google::protobuf::RepeatedPtrField<std::string>& list) {
    json_.Begin('[');
    for (const std::string& one : list) json_.Add(one);
    json_.End(']');
  }

  JsonWriter json_{JsonWriter::Escape::kAsGo};
  MessageJson messages_{MessageJson::Style::kEtcdctl, options().release,
                        &json_};
};

Status JsonOutput::Watch(const etcdserverpb::WatchResponse& answer) {
  json_.Begin('{');
  json_.Name("Header");
  messages_.Add(answer.header());
  json_.Name("Events").Begin('[');
  for (const auto& event : answer.events()) messages_.Add(event);
  json_.End(']');
  json_.Name("CompactRevision").Add(answer.compact_revision());
  json_.Name("Canceled").Add(answer.canceled());
  json_.Name("Created").Add(answer.created());
  if (Since(Release::k3_7)) {
    json_.Name("CancelReason").Add(answer.cancel_reason());
  }
  json_.End('}');
  return PrintLine();
}

Status JsonOutput::TimeToLive(
    const etcdserverpb::LeaseTimeToLiveResponse& answer, bool /*keys*/) {
  return PrintFlat(answer, [&] {
    json_.Name("id").Add(answer.id());
    json_.Name("ttl").Add(answer.ttl());
    json_.Name("granted-ttl").Add(answer.grantedttl());
    json_.Name("keys");
    if (answer.keys().empty()) return json_.AddNull();
    json_.Begin('[');
    for (const std::string& key : answer.keys()) json_.Add(EncodeBase64(key));
    json_.End(']');
  });
}

Status JsonOutput::Leases(const etcdserverpb::LeaseLeasesResponse& answer) {
  return PrintFlat(answer, [&] {
    json_.Name("leases").Begin('[');
    for (const auto& lease : answer.leases()) {
      json_.Begin('{');
      json_.Name("id").Add(lease.id());
      json_.End('}');
    }
    json_.End(']');
  });
}

template <typename Answer>
Status JsonOutput::PrintMembers(const Answer& answer,
                                const etcdserverpb::Member* member) {
  if (!options().hex || !Since(Release::k3_7)) return Any(answer);
  const auto& header = answer.header();
  json_.Begin('{');
  json_.Name("header").Begin('{');
  json_.Name("cluster_id").Add(HexId(header.cluster_id()));
  json_.Name("member_id").Add(HexId(header.member_id()));
  if (header.revision() != 0) json_.Name("revision").Add(header.revision());
  if (header.raft_term() != 0) json_.Name("raft_term").Add(header.raft_term());
  json_.End('}');
  if (member != nullptr) {
    json_.Name("member");
    AddHexMember(*member);
  }
  json_.Name("members").Begin('[');
  for (const auto& one : answer.members()) AddHexMember(one);
  json_.End(']');
  json_.End('}');
  return PrintLine();
}

void JsonOutput::AddHexMember(const etcdserverpb::Member& member) {
  json_.Begin('{');
  json_.Name("ID").Add(HexId(member.id()));
  etcdserverpb::Member others = member;
  others.clear_id();
  messages_.AddFields(others);
  json_.End('}');
}

// etcdctl 3.5 and 3.6 have a special format for this.
Status JsonOutput::PrintOldHexMembers(
    const etcdserverpb::MemberListResponse& answer) {
  json_.Begin('{');
  json_.Name("header").Begin('{');
  json_.Name("cluster_id").Add(HexId(answer.header().cluster_id()));
  json_.Name("member_id").Add(HexId(answer.header().member_id()));
  json_.Name("raft_term").Add(answer.header().raft_term());
  json_.End('}');
  if (!answer.members().empty()) json_.Name("members").Begin('[');
  for (const auto& member : answer.members()) {
    json_.Begin('{');
    json_.Name("ID").Add(HexId(member.id()));
    json_.Name("name").Add(member.name());
    json_.Name("peerURLs");
    AddStrings(member.peerurls());
    json_.Name(Since(Release::k3_6) ? "clientURLs" : "clientURLS");
    if (member.clienturls().empty()) {
      json_.AddNull();
    } else {
      AddStrings(member.clienturls());
    }
    json_.End('}');
  }
  if (!answer.members().empty()) json_.End(']');
  json_.End('}');
  return PrintLine();
}

Status JsonOutput::Health(const std::vector<EndpointHealth>& endpoints) {
  return PrintList(endpoints, [this](const EndpointHealth& one) {
    json_.Name("endpoint").Add(one.endpoint);
    json_.Name("health").Add(one.health);
    json_.Name("took").Add(one.took);
    if (!one.error.empty()) json_.Name("error").Add(one.error);
  });
}

template <typename Endpoint, typename AddFields>
Status JsonOutput::PrintList(const std::vector<Endpoint>& endpoints,
                             AddFields add_fields) {
  if (endpoints.empty() && Since(Release::k3_6)) {
    json_.AddNull();
    return PrintLine();
  }
  json_.Begin('[');
  for (const Endpoint& one : endpoints) {
    json_.Begin('{');
    add_fields(one);
    json_.End('}');
  }
  json_.End(']');
  return PrintLine();
}

}  // namespace

std::unique_ptr<Output> NewJsonOutput(const OutputOptions& options) {
  return std::make_unique<JsonOutput>(options);
}

}  // namespace strata::ctl
