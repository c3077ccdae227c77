#include "snapshot/member_json.h"

namespace strata::snapshot {
namespace {

void AddIds(const char* name, const std::vector<MemberId>& ids,
            OrderedJson* json) {
  for (const MemberId id : ids) (*json)[name].push_back(id.value());
}

bool ReadIds(const OrderedJson& json, const char* name,
             std::vector<MemberId>* ids) {
  const OrderedJson* const field = FindField(json, name);
  if (field == nullptr) return true;
  if (!field->is_array()) return false;
  for (const OrderedJson& id : *field) {
    if (!id.is_number_unsigned()) return false;
    ids->push_back(MemberId(id.get<uint64_t>()));
  }
  return true;
}

}  // namespace

void AddRaftAttributes(const MemberRecord& member, OrderedJson* json) {
  // A Go slice that was never set is null.
  (*json)["peerURLs"] =
      member.peer_urls.empty() ? OrderedJson() : OrderedJson(member.peer_urls);
  if (member.is_learner) (*json)["isLearner"] = true;
  if (member.becomes_voter) (*json)["becomesVoter"] = true;
}

void AddAttributes(const MemberRecord& member, OrderedJson* json) {
  if (!member.name.empty()) (*json)["name"] = member.name;
  if (!member.client_urls.empty()) (*json)["clientURLs"] = member.client_urls;
}

Status ReadMemberFields(const OrderedJson& json, MemberRecord* member) {
  const OrderedJson* id = FindField(json, "id");
  const OrderedJson* learner = FindField(json, "isLearner");
  const OrderedJson* voter = FindField(json, "becomesVoter");
  const bool good =
      json.is_object() && (id == nullptr || id->is_number_unsigned()) &&
      (learner == nullptr || learner->is_boolean()) &&
      (voter == nullptr || voter->is_boolean()) &&
      ReadStrings(FindField(json, "peerURLs"), &member->peer_urls) &&
      ReadStrings(FindField(json, "clientURLs"), &member->client_urls) &&
      ReadString(FindField(json, "name"), &member->name);
  if (!good) return DataLossError("invalid member JSON");
  if (id != nullptr) member->id = MemberId(id->get<uint64_t>());
  if (learner != nullptr) member->is_learner = learner->get<bool>();
  if (voter != nullptr) member->becomes_voter = voter->get<bool>();
  return Status::Ok();
}

std::string EncodeMemberJson(const MemberRecord& member) {
  OrderedJson json;
  json["id"] = member.id.value();
  AddRaftAttributes(member, &json);
  AddAttributes(member, &json);
  return DumpLikeGo(json);
}

std::string EncodeAttributesJson(const std::string& name,
                                 const std::vector<std::string>& client_urls) {
  OrderedJson json = OrderedJson::object();
  AddAttributes({.name = name, .client_urls = client_urls}, &json);
  return DumpLikeGo(json);
}

std::string EncodeConfStateJson(const raft::ConfState& state) {
  OrderedJson json = OrderedJson::object();
  AddIds("voters", state.voters, &json);
  AddIds("learners", state.learners, &json);
  AddIds("voters_outgoing", state.voters_outgoing, &json);
  AddIds("learners_next", state.learners_next, &json);
  json["auto_leave"] = state.auto_leave;
  return DumpLikeGo(json);
}

StatusOr<raft::ConfState> DecodeConfStateJson(std::string_view text) {
  const ParsedJson parsed(text);
  const OrderedJson& json = *parsed;
  const OrderedJson* const auto_leave = FindField(json, "auto_leave");
  raft::ConfState state;
  const bool good = json.is_object() &&
                    ReadIds(json, "voters", &state.voters) &&
                    ReadIds(json, "learners", &state.learners) &&
                    ReadIds(json, "voters_outgoing", &state.voters_outgoing) &&
                    ReadIds(json, "learners_next", &state.learners_next) &&
                    (auto_leave == nullptr || auto_leave->is_boolean());
  if (!good) return DataLossError("invalid raft configuration JSON");
  state.auto_leave = auto_leave != nullptr && auto_leave->get<bool>();
  return state;
}

StatusOr<MemberRecord> DecodeMemberJson(std::string_view json) {
  MemberRecord member;
  RETURN_IF_ERROR(ReadMemberFields(*ParsedJson(json), &member));
  return member;
}

}  // namespace strata::snapshot
