#include "rpc/members/members_json.h"

#include "base/json/json.h"
#include "snapshot/go_json.h"

namespace strata::rpc::peer {
namespace {

constexpr std::string_view kNotDecided = "not_decided";

}  // namespace

std::string EncodeMembersJson(const snapshot::Membership& membership) {
  std::string json;
  for (const auto& [id, member] : membership.members) {
    json += (json.empty() ? "[" : ",") + snapshot::EncodeMemberJson(member);
  }
  return (json.empty() ? "[" : json) + "]\n";
}

StatusOr<snapshot::Membership> DecodeMembersJson(std::string_view json) {
  const snapshot::ParsedJson parsed(json);
  const snapshot::OrderedJson& list = *parsed;
  if (!list.is_array()) return DataLossError("invalid member list");
  snapshot::Membership membership;
  for (const snapshot::OrderedJson& item : list) {
    ASSIGN_OR_RETURN(snapshot::MemberRecord member,
                     snapshot::DecodeMemberJson(DumpJson(item)));
    membership.members[member.id] = std::move(member);
  }
  return membership;
}

std::string EncodeVersionsJson(const Versions& versions) {
  JsonWriter json = snapshot::MemberJsonWriter();
  json.Begin('{');
  json.Name("etcdserver").Add(versions.server);
  json.Name("etcdcluster")
      .Add(versions.cluster.empty() ? kNotDecided : versions.cluster);
  json.End('}');
  return json.Take();
}

StatusOr<Versions> DecodeVersionsJson(std::string_view text) {
  const snapshot::ParsedJson parsed(text);
  const snapshot::OrderedJson& json = *parsed;
  Versions versions;
  if (!json.is_object() ||
      !snapshot::ReadString(snapshot::FindField(json, "etcdserver"),
                            &versions.server) ||
      !snapshot::ReadString(snapshot::FindField(json, "etcdcluster"),
                            &versions.cluster)) {
    return DataLossError("invalid version response");
  }
  if (versions.cluster == kNotDecided) versions.cluster.clear();
  return versions;
}

}  // namespace strata::rpc::peer
