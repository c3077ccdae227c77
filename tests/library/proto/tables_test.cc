// The tables of methods and messages in rpc/api/ describe all of node/proto/,
// and the proxy translates the keys that they name.
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "extras/proxy/cluster/key_prefix.h"
#include "rpc/api/message_table.h"
#include "rpc/api/method_table.h"

namespace strata::rpc {
namespace {

namespace protobuf = google::protobuf;
using protobuf::Descriptor;
using protobuf::FieldDescriptor;
using FieldPath = std::vector<const FieldDescriptor*>;
using Problems = std::set<std::string>;

protobuf::FileDescriptorSet ProtoFiles() {
  std::ifstream compiled("tests/library/proto/all.descriptors",
                         std::ios::binary);
  protobuf::FileDescriptorSet files;
  CHECK(files.ParseFromIstream(&compiled));
  return files;
}

// A string field of a request or a response, with the fields that lead to it.
struct StringField {
  FieldPath path;
  wire::Flags flags;
};

struct MethodStrings {
  std::vector<StringField> request;
  std::vector<StringField> response;
};

// Compares a set of .proto files with the tables.
class Survey {
 public:
  explicit Survey(const protobuf::FileDescriptorSet& files) {
    for (const protobuf::FileDescriptorProto& proto : files.file()) {
      const protobuf::FileDescriptor* const file = pool_.BuildFile(proto);
      CHECK(file != nullptr) << proto.name();
      for (int i = 0; i < file->service_count(); ++i) {
        const protobuf::ServiceDescriptor& service = *file->service(i);
        for (int j = 0; j < service.method_count(); ++j) {
          declared_["/" + std::string(service.full_name()) + "/" +
                    std::string(service.method(j)->name())] = service.method(j);
        }
      }
    }
    for (const auto& [path, method] : declared_) CheckMethod(path, *method);
    for (const MethodInfo& info : AllMethods()) {
      const std::string path(info.path);
      if (declared_.contains(path) || info.Has(kIsRecovery)) continue;
      problems_.insert(path + " is not in node/proto/");
    }
  }

  const Problems& problems() const { return problems_; }
  // By the path of the method.
  const std::map<std::string, MethodStrings>& strings() const {
    return strings_;
  }

 private:
  void CheckMethod(const std::string& path,
                   const protobuf::MethodDescriptor& method) {
    const MethodInfo& info = DescribeMethod(path);
    if (info.path != path) {
      problems_.insert(path + " is not in rpc/api/method_table.cc");
      return;
    }
    if ((method.client_streaming() || method.server_streaming()) &&
        info.Has(kProxyCall)) {
      problems_.insert(path + " is a stream, and needs kProxyStream");
    }
    MethodStrings& found = strings_[path];
    if (info.is_own() && info.messages.same_as.empty()) {
      CheckRoot(*method.input_type(), info.messages.request, &found.request);
      CheckRoot(*method.output_type(), info.messages.response, &found.response);
      return;
    }
    // For Strata's own copy of one of etcd's methods, compare with etcd's
    // method. codecs_test.cc shows that the copied messages are exact.
    const protobuf::MethodDescriptor& etcd =
        info.is_own() ? *declared_.at(std::string(info.messages.same_as))
                      : method;
    EXPECT_EQ(etcd.input_type()->name(), method.input_type()->name()) << path;
    EXPECT_EQ(etcd.output_type()->name(), method.output_type()->name()) << path;
    CheckEtcd(*etcd.input_type(), {}, &found.request);
    CheckEtcd(*etcd.output_type(), {}, &found.response);
  }

  void CheckEtcd(const Descriptor& type, const FieldPath& outer,
                 std::vector<StringField>* found) {
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor* const field = type.field(i);
      if (std::ranges::count(outer, field) > 0) continue;  // a nested Txn
      FieldPath path = outer;
      path.push_back(field);
      if (field->message_type() != nullptr) {
        CheckEtcd(*field->message_type(), path, found);
      } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
        AddString(path, FlagsOfEtcdString(field->full_name()), found);
      }
    }
  }

  void CheckRoot(const Descriptor& type, std::string_view name,
                 std::vector<StringField>* found) {
    const auto schema = FindSchema(name);
    if (schema && name == type.name())
      return CheckOwn(type, *schema, {}, found);
    Report(type, "is not in its method's row, or not in message_table.cc");
  }

  void CheckOwn(const Descriptor& type, wire::Schema schema,
                const FieldPath& outer, std::vector<StringField>* found) {
    // For these messages, the table of fields is only a description, and may
    // omit the numeric fields.
    const std::set<std::string_view> partial = {"KeyValue", "ResponseHeader",
                                                "RangeRequest", "RangeResponse",
                                                "UsageRequest"};
    for (const wire::FieldInfo& listed : schema) {
      if (type.FindFieldByNumber(static_cast<int>(listed.number)) == nullptr) {
        Report(type, "has no field " + std::to_string(listed.number));
      }
    }
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor* const field = type.field(i);
      const Kind kind = KindOf(*field);
      const auto listed =
          std::ranges::find(schema, static_cast<uint32_t>(field->number()),
                            &wire::FieldInfo::number);
      FieldPath path = outer;
      path.push_back(field);
      if (listed == schema.end()) {
        const bool is_number = kind == Kind::kNumber || kind == Kind::kBool;
        if (is_number && partial.contains(type.name())) continue;
        Report(*field, "is not in its list of fields");
      } else if (listed->name != field->name() || listed->kind != kind ||
                 listed->repeated != field->is_repeated()) {
        Report(*field, "has another name or type in its list of fields");
      } else if (kind == Kind::kMessage) {
        CheckOwn(*field->message_type(), listed->message(), path, found);
      } else if (kind == Kind::kString) {
        AddString(path, listed->flags, found);
      }
    }
  }

  void AddString(const FieldPath& path, wire::Flags flags,
                 std::vector<StringField>* found) {
    const int role = flags & (wire::kKey | wire::kRangeEnd | wire::kNoKey);
    if (role != wire::kKey && role != wire::kRangeEnd && role != wire::kNoKey) {
      Report(*path.back(), "needs one of kKey, kRangeEnd and kNoKey");
    }
    found->push_back({path, flags});
  }

  using Kind = wire::FieldInfo::Kind;
  static Kind KindOf(const FieldDescriptor& field) {
    switch (field.cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Kind::kMessage;
      case FieldDescriptor::CPPTYPE_STRING:
        return Kind::kString;
      case FieldDescriptor::CPPTYPE_BOOL:
        return Kind::kBool;
      default:
        return Kind::kNumber;
    }
  }

  void Report(const auto& descriptor, const std::string& problem) {
    problems_.insert(std::string(descriptor.full_name()) + " " + problem);
  }

  protobuf::DescriptorPool pool_;
  std::map<std::string, const protobuf::MethodDescriptor*> declared_;
  std::map<std::string, MethodStrings> strings_;
  Problems problems_;
};

TEST(TablesTest, DescribeEveryMethodAndField) {
  EXPECT_EQ(Survey(ProtoFiles()).problems(), Problems());
}

template <typename Items>
auto& Named(Items* items, const std::string& name) {
  const auto found = std::find_if(
      items->begin(), items->end(),
      [&name](const auto& item) { return item.name().ends_with(name); });
  CHECK(found != items->end()) << name;
  return *found;
}

void InjectBytes(protobuf::DescriptorProto* message) {
  protobuf::FieldDescriptorProto* const field = message->add_field();
  field->set_name("injected");
  field->set_number(99);
  field->set_type(protobuf::FieldDescriptorProto::TYPE_BYTES);
}

TEST(TablesTest, AnInjectedMethodOrFieldIsReported) {
  protobuf::FileDescriptorSet files = ProtoFiles();
  auto& own = Named(files.mutable_file(), "/strata.proto");
  auto& history = Named(own.mutable_service(), "History");
  const protobuf::MethodDescriptorProto first = history.method(0);
  history.add_method()->CopyFrom(first);
  history.mutable_method()->rbegin()->set_name("GetInjected");
  InjectBytes(&Named(own.mutable_message_type(), "HistoryRequest"));
  InjectBytes(
      Named(own.mutable_message_type(), "GapList").mutable_nested_type(0));
  auto& etcd = Named(files.mutable_file(), "/rpc.proto");
  InjectBytes(&Named(etcd.mutable_message_type(), "WatchCreateRequest"));
  const Problems expected = {
      "/strata.History/GetInjected is not in rpc/api/method_table.cc",
      "strata.HistoryRequest.injected is not in its list of fields",
      "strata.GapList.Gap.injected is not in its list of fields",
      std::string("etcdserverpb.WatchCreateRequest.injected") +
          " needs one of kKey, kRangeEnd and kNoKey"};
  EXPECT_EQ(Survey(files).problems(), expected);
}

std::set<std::string> AuditedNames(const Survey& survey,
                                   const MethodInfo& info) {
  std::set<std::string> names;
  // The audit log has special formats for changes of limits and for recoveries,
  // so it does not list their fields.
  if (info.path.empty() || info.Has(kIsLimitChange | kIsRecovery)) return names;
  if (const auto schema = FindSchema(info.messages.request)) {
    for (const wire::FieldInfo& field : *schema) {
      if (IsAudited(info, field.flags)) names.emplace(field.name);
    }
    return names;
  }
  for (const StringField& field :
       survey.strings().at(std::string(info.path)).request) {
    if (IsAudited(info, field.flags)) names.emplace(field.path.back()->name());
  }
  return names;
}

// The method's line in methods.txt.
std::string LineOf(const Survey& survey, const std::string& path) {
  constexpr std::array kPermissions = {
      "nobody", "anyone",      "user",      "member-list",
      "root",   "auth-status", "compactor", "checked-later"};
  constexpr std::array kEffects = {"read", "write", "admin"};
  constexpr std::pair<uint32_t, const char*> kWords[] = {
      {kRetry, "retry"},
      {kOnLearner, "learner"},
      {kWhileJoining, "joining"},
      {kLegacyErrors, "legacy-errors"},
      {kIgnoresRange, "ignores-range"},
      {kIgnoresRangeEnd, "ignores-range-end"},
      {kThroughLog, "through-log"},
      {kProposes, "proposes"},
      {kVital, "vital"},
      {kVital | kExempt, "exempt"},
      {kOfKeys, "keys"},
      {kOfDeadlines, "deadlines"},
      {kIsRange, "range"},
      {kIsPut, "put"},
      {kIsDelete, "delete"},
      {kIsTxn, "txn"},
      {kIsAlarm, "alarm"},
      {kIsWatch, "watch"},
      {kGrantsLease, "grant"},
      {kNamesLease, "lease"},
      {kIsLimitChange, "limits"},
      {kIsRecovery, "recovery"},
      {kProxyCall, "proxy-call"},
      {kProxyStream, "proxy-stream"},
      {kConfined, "confined"},
      {kKeepsCache, "keeps-cache"},
      {kOrdered, "ordered"},
      {kNewRoute, "new-route"}};
  const MethodInfo& info = DescribeMethod(path);
  std::string line = path + " " +
                     kPermissions.at(static_cast<size_t>(info.permission)) +
                     " " + kEffects.at(static_cast<size_t>(info.effect));
  for (const auto& [traits, word] : kWords) {
    if (info.Has(traits)) line.append(" ").append(word);
  }
  for (const std::string_view route : info.routes) {
    if (!route.empty()) line.append(" ").append(route);
  }
  const char* separator = " audit=";
  for (const std::string& name : AuditedNames(survey, info)) {
    line.append(std::exchange(separator, ",")).append(name);
  }
  return line;
}

TEST(TablesTest, EachMethodIsTreatedAsRecorded) {
  const Survey survey(ProtoFiles());
  std::set<std::string> recorded;
  std::ifstream file("tests/library/proto/methods.txt");
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    const std::string path = line.substr(0, line.find(' '));
    EXPECT_EQ(LineOf(survey, path), line);
    recorded.insert(path);
  }
  for (const MethodInfo& info : AllMethods()) {
    const std::string path(info.path);
    EXPECT_EQ(recorded.erase(path), 1u)
        << "tests/library/proto/methods.txt lacks: " << LineOf(survey, path);
  }
}

// Sends a message that has only this field through `translate`, and returns
// the field's new value.
std::string Translated(const FieldPath& path, const std::string& value,
                       const auto& translate) {
  protobuf::DynamicMessageFactory factory;
  const std::unique_ptr<protobuf::Message> root(
      factory.GetPrototype(path.front()->containing_type())->New());
  const FieldDescriptor* const last = path.back();
  // Creates the enclosing messages where they are missing.
  const auto innermost = [&] {
    protobuf::Message* at = root.get();
    for (const FieldDescriptor* const field : path) {
      if (field == last) break;
      const protobuf::Reflection& fields = *at->GetReflection();
      at = !field->is_repeated() ? fields.MutableMessage(at, field)
           : fields.FieldSize(*at, field) == 0
               ? fields.AddMessage(at, field)
               : fields.MutableRepeatedMessage(at, field, 0);
    }
    return at;
  };
  const protobuf::Reflection& fields = *innermost()->GetReflection();
  last->is_repeated() ? fields.AddString(innermost(), last, value)
                      : fields.SetString(innermost(), last, value);
  std::string bytes = root->SerializeAsString();
  translate(&bytes);
  if (!root->ParseFromString(bytes)) return "(refused)";
  if (!last->is_repeated()) return fields.GetString(*innermost(), last);
  return fields.FieldSize(*innermost(), last) == 1
             ? fields.GetRepeatedString(*innermost(), last, 0)
             : "(dropped)";
}

TEST(TablesTest, TheProxyTranslatesExactlyTheKeys) {
  const Survey survey(ProtoFiles());
  const proxy::KeyPrefix prefix("ns/");
  for (const auto& entry : survey.strings()) {
    const std::string& method = entry.first;
    if (!DescribeMethod(method).Has(kProxyCall | kProxyStream)) continue;
    const auto send = [&](std::string* bytes) {
      prefix.TranslateRequest(method, bytes);
    };
    const auto receive = [&](std::string* bytes) {
      prefix.TranslateAnswer(method, bytes);
    };
    for (const auto& [path, flags] : entry.second.request) {
      SCOPED_TRACE(method + " " + std::string(path.back()->full_name()));
      EXPECT_EQ(Translated(path, "k", send),
                (flags & wire::kNoKey) != 0 ? "k" : "ns/k");
      if ((flags & wire::kRangeEnd) == 0) continue;
      EXPECT_EQ(Translated(path, std::string(1, '\0'), send), "ns0");
    }
    for (const auto& [path, flags] : entry.second.response) {
      SCOPED_TRACE(method + " " + std::string(path.back()->full_name()));
      EXPECT_EQ(Translated(path, "ns/k", receive),
                (flags & wire::kNoKey) != 0 ? "ns/k" : "k");
    }
  }
}

TEST(TablesTest, TheProxyRefusesAStringOfALaterRelease) {
  std::string request;
  wire::AppendBytes(&request, 99, "perhaps a key");
  proxy::KeyPrefix("ns/").TranslateRequest("/strata.History/Changes", &request);
  EXPECT_EQ(request, std::string(1, '\0'));  // which no member can decode
}

}  // namespace
}  // namespace strata::rpc
