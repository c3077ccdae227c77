#include "snapshot/member_json.h"

namespace strata::snapshot {
namespace {

// Writes an object as text. A reader's Refresh encodes these, and must not
// destroy one of the library's containers; see ParsedJson.
class ObjectText {
 public:
  template <typename T>
  void Add(const char* name, const T& value) {
    text_.append(text_.empty() ? "\"" : ",\"").append(name).append("\":");
    text_ += Encode(value);
  }
  template <typename T>
  void AddUnlessEmpty(const char* name, const T& value) {
    if (!value.empty()) Add(name, value);
  }
  std::string Finish() const { return "{" + text_ + "}"; }

 private:
  static std::string Encode(const OrderedJson& scalar) {
    return DumpLikeGo(scalar);
  }
  static std::string Encode(MemberId id) { return std::to_string(id.value()); }
  // A Go slice that was never set is null.
  template <typename T>
  static std::string Encode(const std::vector<T>& values) {
    std::string text;
    for (const T& value : values)
      text.append(text.empty() ? "[" : ",").append(Encode(value));
    return text.empty() ? "null" : text + "]";
  }

  std::string text_;
};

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
  ObjectText json;
  json.Add("id", member.id);
  json.Add("peerURLs", member.peer_urls);
  if (member.is_learner) json.Add("isLearner", true);
  if (member.becomes_voter) json.Add("becomesVoter", true);
  json.AddUnlessEmpty("name", member.name);
  json.AddUnlessEmpty("clientURLs", member.client_urls);
  return json.Finish();
}

std::string EncodeAttributesJson(const std::string& name,
                                 const std::vector<std::string>& client_urls) {
  ObjectText json;
  json.AddUnlessEmpty("name", name);
  json.AddUnlessEmpty("clientURLs", client_urls);
  return json.Finish();
}

std::string EncodeConfStateJson(const raft::ConfState& state) {
  ObjectText json;
  json.AddUnlessEmpty("voters", state.voters);
  json.AddUnlessEmpty("learners", state.learners);
  json.AddUnlessEmpty("voters_outgoing", state.voters_outgoing);
  json.AddUnlessEmpty("learners_next", state.learners_next);
  json.Add("auto_leave", state.auto_leave);
  return json.Finish();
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
