#include "node/testing/random_entries.h"

#include <google/protobuf/message.h>

#include <limits>
#include <string>

#include "base/check.h"

namespace strata::testing {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

constexpr int kMaxRepeated = 3;
constexpr int kMaxDepth = 8;

std::string OneOf(const Chance& chance, std::vector<std::string> words) {
  return words[chance(words.size())];
}

// There are few keys, so that requests collide.
std::string RandomKey(const Chance& chance) {
  return OneOf(chance, {"", "a", "b", "c", std::string(1, '\0'), "\xff", "b",
                        std::string(40'000, 'k')});
}

// Picks a value for a string field from a vocabulary that suits its name.
std::string RandomWord(const Chance& chance, const std::string& field) {
  if (field == "Method") {
    return OneOf(chance, {"PUT", "PUT", "QGET", "SYNC", "DELETE", "POST", ""});
  }
  if (field == "Path") {
    return OneOf(
        chance,
        {"/0/version", "/0/members/8e9e05c52164694d/attributes",
         "/0/members/7/attributes", "/0/members/attributes", "/1/key", ""});
  }
  if (field == "Val" || field == "context") {
    return OneOf(chance,
                 {R"({"name":"n","clientURLs":["http://c"]})",
                  R"({"id":7,"peerURLs":["http://p"]})",
                  R"({"id":8,"peerURLs":["http://q"],"isLearner":true})",
                  R"({"id":7,"peerURLs":null,"isPromote":true})",
                  R"({"id":-1,"name":5})", "3.4.0", "{", "\xff", ""});
  }
  if (field == "ver") {
    return OneOf(chance, {"3.4.0", "3.3.1-rc.1+b", "3.4", "x", "-1.0.0", ""});
  }
  return RandomKey(chance);
}

int64_t RandomNumber(const Chance& chance) {
  constexpr int64_t kNumbers[] = {0,
                                  1,
                                  2,
                                  3,
                                  5,
                                  7,
                                  8,
                                  600,
                                  -1,
                                  -2,
                                  1 << 20,
                                  9'000'000'001,
                                  std::numeric_limits<int64_t>::min(),
                                  std::numeric_limits<int64_t>::max()};
  return kNumbers[chance(std::size(kNumbers))];
}

// Sets a singular field, or adds to a repeated one.
class Setter {
 public:
  Setter(const Chance& chance, Message* message, int depth)
      : chance_(chance),
        message_(message),
        reflection_(message->GetReflection()),
        depth_(depth) {}

  void Set(const FieldDescriptor* field) {
    // No key expires in a trial, because each member would log that itself.
    if (field->name() == "strata_ttl") return;
    // A proposer refuses a long author, but a log may have one.
    if (field->name() == "strata_by") return;
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_INT64:
        return Put(field, &Reflection::SetInt64, &Reflection::AddInt64,
                   RandomNumber(chance_));
      case FieldDescriptor::CPPTYPE_UINT64:
        return Put(field, &Reflection::SetUInt64, &Reflection::AddUInt64,
                   static_cast<uint64_t>(RandomNumber(chance_)));
      case FieldDescriptor::CPPTYPE_INT32:
        return Put(field, &Reflection::SetInt32, &Reflection::AddInt32,
                   static_cast<int32_t>(RandomNumber(chance_)));
      case FieldDescriptor::CPPTYPE_UINT32:
        return Put(field, &Reflection::SetUInt32, &Reflection::AddUInt32,
                   static_cast<uint32_t>(RandomNumber(chance_)));
      case FieldDescriptor::CPPTYPE_BOOL:
        return Put(field, &Reflection::SetBool, &Reflection::AddBool,
                   chance_(2) == 1);
      case FieldDescriptor::CPPTYPE_ENUM:
        return Put(field, &Reflection::SetEnumValue, &Reflection::AddEnumValue,
                   RandomEnum(field));
      case FieldDescriptor::CPPTYPE_STRING:
        return SetBytes(field);
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return SetMessage(field);
      default:
        CHECK(false) << "no request had a field like " << field->full_name();
    }
  }

 private:
  template <typename Value>
  void Put(const FieldDescriptor* field,
           void (Reflection::*set)(Message*, const FieldDescriptor*, Value)
               const,
           void (Reflection::*add)(Message*, const FieldDescriptor*, Value)
               const,
           Value value) {
    (reflection_->*(field->is_repeated() ? add : set))(message_, field, value);
  }

  // Usually returns a value that the enum defines.
  int RandomEnum(const FieldDescriptor* field) {
    const int known = field->enum_type()->value_count();
    const auto turn =
        static_cast<int>(chance_(static_cast<uint64_t>(known) * 2 + 2));
    if (turn == 2 * known) return -1;
    if (turn == 2 * known + 1) return 9;
    return field->enum_type()->value(turn % known)->number();
  }

  void SetBytes(const FieldDescriptor* field) {
    std::string value = RandomWord(chance_, std::string(field->name()));
    // Protobuf refuses to parse a string field that is not valid UTF-8.
    const bool text = field->type() == FieldDescriptor::TYPE_STRING;
    if (text && value == "\xff") value = "text";
    if (field->is_repeated()) {
      reflection_->AddString(message_, field, value);
    } else {
      reflection_->SetString(message_, field, value);
    }
  }

  void SetMessage(const FieldDescriptor* field);

  const Chance& chance_;
  Message* const message_;
  const Reflection* const reflection_;
  const int depth_;
};

void Fill(const Chance& chance, Message* message, int depth) {
  Setter setter(chance, message, depth);
  const auto* const type = message->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* const field = type->field(i);
    const uint64_t most = field->is_repeated() ? kMaxRepeated + 1 : 2;
    for (uint64_t n = chance(most); n > 0; --n) setter.Set(field);
  }
}

// Messages nested deeper than kMaxDepth stay empty.
void Setter::SetMessage(const FieldDescriptor* field) {
  Message* const part = field->is_repeated()
                            ? reflection_->AddMessage(message_, field)
                            : reflection_->MutableMessage(message_, field);
  if (depth_ < kMaxDepth) Fill(chance_, part, depth_ + 1);
}

std::string RandomRequest(const Chance& chance) {
  etcdserverpb::InternalRaftRequest request;
  Setter setter(chance, &request, 0);
  const auto kinds = RequestKinds();
  // Favour ordinary client requests over the many kinds of auth request.
  const uint64_t frequent = std::min<uint64_t>(kinds.size(), 10);
  uint64_t count = chance(8) == 7 ? chance(4) : 1;
  for (; count > 0; --count) {
    setter.Set(kinds[chance(chance(4) == 3 ? kinds.size() : frequent)]);
  }
  return request.SerializeAsString();
}

std::string RandomV2Request(const Chance& chance) {
  etcdserverpb::Request request;
  FillRandomly(chance, &request);
  return request.SerializeAsString();
}

MemberId RandomMember(const Chance& chance) {
  return MemberId(static_cast<uint64_t>(RandomNumber(chance)));
}

raft::ConfChangeType RandomChangeType(const Chance& chance) {
  return static_cast<raft::ConfChangeType>(chance(4));
}

}  // namespace

void FillRandomly(const Chance& chance, Message* message) {
  Fill(chance, message, 0);
}

raft::Entry RandomEntry(const Chance& chance) {
  switch (chance(10)) {
    case 7:
      return {.data = RandomV2Request(chance)};
    case 8:
      return {.type = raft::EntryType::kConfChange,
              .data = raft::EncodeConfChange(
                  {.type = RandomChangeType(chance),
                   .node = RandomMember(chance),
                   .context = RandomWord(chance, "context")})};
    case 9: {
      raft::ConfChangeV2 change{.context = RandomWord(chance, "context")};
      for (uint64_t n = chance(3); n > 0; --n) {
        change.changes.push_back(
            {.type = RandomChangeType(chance), .node = RandomMember(chance)});
      }
      return {.type = raft::EntryType::kConfChangeV2,
              .data = raft::EncodeConfChangeV2(change)};
    }
    default:
      return {.data = RandomRequest(chance)};
  }
}

std::vector<const FieldDescriptor*> RequestKinds() {
  const auto* const type = etcdserverpb::InternalRaftRequest::descriptor();
  std::vector<const FieldDescriptor*> kinds;
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* const field = type->field(i);
    if (field->name() != "header" && field->name() != "ID") {
      kinds.push_back(field);
    }
  }
  return kinds;
}

}  // namespace strata::testing
