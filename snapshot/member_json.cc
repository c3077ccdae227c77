#include "snapshot/member_json.h"

namespace strata::snapshot {
namespace {

JsonWriter BeginObject() {
  JsonWriter json = MemberJsonWriter();
  json.Begin('{');
  return json;
}

std::string EndObject(JsonWriter* json) {
  json->End('}');
  return json->Take();
}

void AddUrls(const char* name, const std::vector<std::string>& urls,
             JsonWriter* json) {
  // A Go slice that was never set is null.
  if (urls.empty()) return json->Name(name).AddNull();
  json->Name(name).Begin('[');
  for (const std::string& url : urls) json->Add(url);
  json->End(']');
}

void AddIdsUnlessEmpty(const char* name, const std::vector<MemberId>& ids,
                       JsonWriter* json) {
  if (ids.empty()) return;
  json->Name(name).Begin('[');
  for (const MemberId id : ids) json->Add(id.value());
  json->End(']');
}

void AddRaftAttributes(const MemberRecord& member, JsonWriter* json) {
  AddUrls("peerURLs", member.peer_urls, json);
  if (member.is_learner) json->Name("isLearner").Add(true);
  if (member.becomes_voter) json->Name("becomesVoter").Add(true);
}

void AddAttributes(const std::string& name,
                   const std::vector<std::string>& client_urls,
                   JsonWriter* json) {
  if (!name.empty()) json->Name("name").Add(name);
  if (!client_urls.empty()) AddUrls("clientURLs", client_urls, json);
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
  JsonWriter json = BeginObject();
  json.Name("id").Add(member.id.value());
  AddRaftAttributes(member, &json);
  AddAttributes(member.name, member.client_urls, &json);
  return EndObject(&json);
}

std::string EncodeRaftAttributesJson(const MemberRecord& member) {
  JsonWriter json = BeginObject();
  AddRaftAttributes(member, &json);
  return EndObject(&json);
}

std::string EncodeAttributesJson(const std::string& name,
                                 const std::vector<std::string>& client_urls) {
  JsonWriter json = BeginObject();
  AddAttributes(name, client_urls, &json);
  return EndObject(&json);
}

std::string EncodeConfStateJson(const raft::ConfState& state) {
  JsonWriter json = BeginObject();
  AddIdsUnlessEmpty("voters", state.voters, &json);
  AddIdsUnlessEmpty("learners", state.learners, &json);
  AddIdsUnlessEmpty("voters_outgoing", state.voters_outgoing, &json);
  AddIdsUnlessEmpty("learners_next", state.learners_next, &json);
  json.Name("auto_leave").Add(state.auto_leave);
  return EndObject(&json);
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
