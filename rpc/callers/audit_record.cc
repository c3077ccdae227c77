#include "rpc/callers/audit_record.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <memory>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/wire.h"
#include "node/cluster/rejoin/recovery_call.h"
#include "node/limits/tenants/limit.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/message_table.h"

namespace strata::rpc {
namespace {

using google::protobuf::FieldDescriptor;

constexpr size_t kMaxTextBytes = 1024;
constexpr size_t kMaxFieldsBytes = 256 << 10;
// A larger request is described immediately, rather than copied.
constexpr size_t kMaxCopiedBytes = 1024;

// In hexadecimal, as stratactl prints them.
constexpr std::array<std::string_view, 4> kIds = {"ID", "lease", "memberID",
                                                  "targetID"};

bool IsId(const FieldDescriptor* field) {
  return std::ranges::count(kIds, std::string_view(field->name())) > 0;
}

bool IsLogged(const MethodInfo& method, const FieldDescriptor* field) {
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      return IsAudited(method, FlagsOfEtcdString(field->full_name()));
    case FieldDescriptor::CPPTYPE_DOUBLE:
    case FieldDescriptor::CPPTYPE_FLOAT:
      return false;
    default:
      return true;
  }
}

void AppendText(std::string_view bytes, std::string* out) {
  *out += '"';
  for (const char c : Printable(bytes, kMaxTextBytes)) {
    if (c == '"' || c == '\\') *out += '\\';
    *out += c;
  }
  *out += '"';
}

void AppendTextField(std::string_view name, std::string_view bytes,
                     std::string* out) {
  out->append(",\"").append(name).append("\":");
  AppendText(bytes, out);
}

// The element `index` of a repeated field, or a singular one for -1.
uint64_t NumberOf(const google::protobuf::Message& message,
                  const FieldDescriptor* field, int index) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return static_cast<uint64_t>(
          index < 0 ? from.GetInt32(message, field)
                    : from.GetRepeatedInt32(message, field, index));
    case FieldDescriptor::CPPTYPE_INT64:
      return static_cast<uint64_t>(
          index < 0 ? from.GetInt64(message, field)
                    : from.GetRepeatedInt64(message, field, index));
    case FieldDescriptor::CPPTYPE_UINT32:
      return index < 0 ? from.GetUInt32(message, field)
                       : from.GetRepeatedUInt32(message, field, index);
    case FieldDescriptor::CPPTYPE_BOOL:
      return index < 0 ? from.GetBool(message, field)
                       : from.GetRepeatedBool(message, field, index);
    default:
      return index < 0 ? from.GetUInt64(message, field)
                       : from.GetRepeatedUInt64(message, field, index);
  }
}

// Whether the member turned the caller away, rather than failed.
bool IsRefusal(const Status& result) {
  return result.code() == Code::kPermissionDenied ||
         result.code() == Code::kUnauthenticated ||
         result.code() == Code::kResourceExhausted ||
         result.reason() == Reason::kPermissionDenied ||
         result.reason() == Reason::kInvalidAuthToken ||
         result.reason() == Reason::kUserEmpty ||
         result.reason() == Reason::kUserNotFound ||
         result.reason() == Reason::kNoSpace ||
         result.reason() == Reason::kAuthOldRevision ||
         result.reason() == Reason::kTooManyRequests ||
         result.reason() == Reason::kRequestTooLarge;
}

uint64_t RevisionIn(std::string_view header) {
  wire::Reader reader(header);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == etcdserverpb::ResponseHeader::kRevisionFieldNumber) {
      return field.varint;
    }
  }
  return 0;
}

// A response may be large, so it is not decoded.
void AppendOutcome(const CallKind& kind, std::string_view response,
                   std::string* out) {
  if (kind.method == nullptr) return;
  bool succeeded = false;
  wire::Reader reader(response);
  for (wire::Field field; reader.Next(&field);) {
    const FieldDescriptor* const known =
        kind.method->output_type()->FindFieldByNumber(
            static_cast<int>(field.number));
    if (known == nullptr) continue;
    if (known->is_repeated()) break;  // the short fields come first
    if (known->message_type() == etcdserverpb::ResponseHeader::descriptor()) {
      if (const uint64_t revision = RevisionIn(field.bytes)) {
        out->append(",\"revision\":").append(std::to_string(revision));
      }
    } else if (known->name() == "deleted") {
      out->append(",\"deleted\":").append(std::to_string(field.varint));
    } else if (known->name() == "succeeded") {
      succeeded = field.varint != 0;
    } else if (known->name() == "ID" && kind.info.Has(kGrantsLease)) {
      AppendTextField("lease", HexId(field.varint), out);
    }
  }
  if (kind.info.Has(kIsTxn)) {
    out->append(",\"succeeded\":").append(succeeded ? "true" : "false");
  }
}

}  // namespace

bool AuditRecord::IsAtLevel() const {
  return effect_ == Effect::kAdmin || log_->level() == AuditLevel::kAll ||
         (effect_ == Effect::kWrite && log_->level() == AuditLevel::kWrites);
}

void AuditRecord::SetRequest(std::string_view request, Effect effect,
                             bool by_user) {
  effect_ = effect;
  if (IsAtLevel() || request.size() > kMaxCopiedBytes ||
      (by_user && effect == Effect::kWrite)) {
    Describe(request);
  } else {
    undescribed_ = request;
  }
}

// Decodes as the handler does, so that no encoding shows the log another key.
void AuditRecord::Describe(std::string_view request) {
  if (kind_->method == nullptr) return DescribeHandCoded(request);
  const std::unique_ptr<google::protobuf::Message> message(
      google::protobuf::MessageFactory::generated_factory()
          ->GetPrototype(kind_->method->input_type())
          ->New());
  if (message->ParseFromArray(request.data(),
                              static_cast<int>(request.size()))) {
    AddFields(*message);
  }
}

void AuditRecord::DescribeHandCoded(std::string_view request) {
  if (kind_->info.Has(kIsLimitChange)) {
    const auto change = node::LimitChange::Decode(request);
    if (!change.ok()) return;
    if (change->remove_all) AddRaw("remove_all", "true");
    AddLimits("remove", change->remove);
    AddLimits("set", change->set);
    return;
  }
  if (kind_->info.Has(kIsRecovery)) return DescribeRecovery(request);
  if (const auto schema = FindSchema(kind_->info.messages.request)) {
    AddOwnFields(*schema, request);
  }
}

// Without an ID it only asks for the member's state. The list of members is
// left out, because a URL may have a password.
void AuditRecord::DescribeRecovery(std::string_view request) {
  const auto order = node::rejoin::DecodeRecoverRequest(request);
  if (!order.ok()) return;
  if (!order->user.empty()) AddRequestField("user", order->user);
  if (order->id.empty()) return AddRaw("dry_run", "true");
  AddRequestField("recovery_id", order->id);
  AddRequestField("from", order->from);
  AddRequestField("member", HexId(order->member.value()));
  AddRaw("last_index", std::to_string(order->last_index));
  if (order->skip_revisions) AddRaw("skip_revisions", "true");
}

// Of a singular field the last value counts, as in the handlers.
void AuditRecord::AddOwnFields(wire::Schema schema, std::string_view bytes) {
  for (const wire::FieldInfo& field : schema) {
    if (!IsAudited(kind_->info, field.flags)) continue;
    wire::Field last;  // its number is 0 until one is found
    wire::Reader reader(bytes);
    for (wire::Field value; reader.Next(&value);) {
      if (value.number != field.number) continue;
      if (field.repeated) {
        truncated_ = truncated_ || fields_.size() > kMaxFieldsBytes;
        if (truncated_) break;
        last.number != 0 ? fields_.push_back(',') : AddRaw(field.name, "[");
        AddOwnValue(field, value);
      }
      last = value;
    }
    if (last.number == 0) continue;
    if (field.repeated) {
      fields_ += ']';
    } else if (last.varint != 0 || !last.bytes.empty()) {
      AddRaw(field.name, "");
      AddOwnValue(field, last);
    }
  }
}

void AuditRecord::AddOwnValue(const wire::FieldInfo& field,
                              const wire::Field& value) {
  using Kind = wire::FieldInfo::Kind;
  switch (field.kind) {
    case Kind::kString:
      return AppendText(value.bytes, &fields_);
    case Kind::kNumber:
      if ((field.flags & wire::kId) != 0) {
        return AppendText(HexId(value.varint), &fields_);
      }
      fields_ += std::to_string(static_cast<int64_t>(value.varint));
      return;
    case Kind::kBool:
      fields_ += value.varint != 0 ? "true" : "false";
      return;
    case Kind::kMessage:
      fields_ += '{';
      AddOwnFields(field.message(), value.bytes);
      fields_ += '}';
  }
}

void AuditRecord::AddLimits(std::string_view name, const node::Limits& limits) {
  if (limits == node::Limits()) return;
  using Numbers = std::initializer_list<std::pair<const char*, uint64_t>>;
  const auto add = [this](const char* kind, const std::string& of,
                          bool report_only, Numbers numbers) {
    truncated_ = truncated_ || fields_.size() > kMaxFieldsBytes;
    if (truncated_) return;
    fields_ += fields_.back() == '[' ? "{" : ",{";
    AddRequestField(kind, of);
    for (const auto& [field, number] : numbers) {
      if (number != 0) AddRaw(field, std::to_string(number));
    }
    if (report_only) AddRaw("report_only", "true");
    fields_ += '}';
  };
  AddRaw(name, "[");
  for (const auto& [prefix, limit] : limits.prefixes) {
    add("prefix", prefix, limit.report_only,
        {{"bytes", limit.bytes}, {"keys", limit.keys}});
  }
  for (const auto& [caller, limit] : limits.callers) {
    add("caller", caller, limit.report_only,
        {{"requests_per_second", limit.requests_per_second},
         {"written_bytes_per_second", limit.written_bytes_per_second},
         {"read_bytes_per_second", limit.read_bytes_per_second},
         {"watchers", limit.watchers},
         {"leases", limit.leases}});
  }
  fields_ += ']';
}

void AuditRecord::AddRaw(std::string_view name, std::string_view json) {
  if (!fields_.empty() && fields_.back() != '{') fields_ += ',';
  fields_.append("\"").append(name).append("\":").append(json);
}

void AuditRecord::AddRequestField(std::string_view name,
                                  std::string_view bytes) {
  AddRaw(name, "");
  AppendText(bytes, &fields_);
}

void AuditRecord::AddFields(const google::protobuf::Message& message) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  // The first value of an enum is not sent, but is an argument like the others.
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  for (int i = 0; effect_ == Effect::kAdmin && i < type.field_count(); ++i) {
    if (type.field(i)->enum_type() != nullptr &&
        std::ranges::count(fields, type.field(i)) == 0) {
      fields.push_back(type.field(i));
    }
  }
  for (const FieldDescriptor* const field : fields) {
    if (!IsLogged(kind_->info, field)) continue;
    AddRaw(field->name(), "");
    if (!field->is_repeated()) {
      AddValue(message, field, -1);
      continue;
    }
    fields_ += '[';
    const int size = message.GetReflection()->FieldSize(message, field);
    for (int i = 0; i < size; ++i) {
      if (fields_.size() > kMaxFieldsBytes) {
        truncated_ = true;
        break;
      }
      if (i > 0) fields_ += ',';
      AddValue(message, field, i);
    }
    fields_ += ']';
  }
}

void AuditRecord::AddValue(const google::protobuf::Message& message,
                           const FieldDescriptor* field, int index) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    fields_ += '{';
    AddFields(index < 0 ? from.GetMessage(message, field)
                        : from.GetRepeatedMessage(message, field, index));
    fields_ += '}';
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    std::string text = index < 0
                           ? from.GetString(message, field)
                           : from.GetRepeatedString(message, field, index);
    // What precedes the '@' of a URL may be a password.
    if (field->name() == "peerURLs") text.erase(0, text.rfind('@') + 1);
    AppendText(text, &fields_);
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_ENUM) {
    // Not GetEnum, which keeps a descriptor for each unknown number.
    const int number = index < 0
                           ? from.GetEnumValue(message, field)
                           : from.GetRepeatedEnumValue(message, field, index);
    const auto* const value = field->enum_type()->FindValueByNumber(number);
    AppendText(value != nullptr ? value->name() : std::to_string(number),
               &fields_);
  } else if (const uint64_t number = NumberOf(message, field, index);
             field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL) {
    fields_ += number != 0 ? "true" : "false";
  } else if (IsId(field)) {
    AppendText(HexId(number), &fields_);
    const bool is_lease =
        field->name() == "lease" || kind_->info.Has(kNamesLease);
    if (is_lease && index < 0) AddLease(LeaseId(static_cast<int64_t>(number)));
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_UINT64) {
    fields_ += std::to_string(number);
  } else {
    fields_ += std::to_string(static_cast<int64_t>(number));
  }
}

void AuditRecord::AddLease(LeaseId id) {
  std::string owner = ledger_->OwnerOf(id);
  if (owner.empty()) return;
  AddRequestField("lease_owner", owner);
  if (!owner.starts_with(node::kUserCaller)) return;
  several_owners_ |= !lease_owner_.empty() && lease_owner_ != owner;
  lease_owner_ = std::move(owner);
}

// etcd lets a user revoke another's empty lease, or attach a key to it that its
// owner may not delete.
bool AuditRecord::UsesForeignLease(std::string_view caller) const {
  return effect_ == Effect::kWrite && !lease_owner_.empty() &&
         (several_owners_ || lease_owner_ != caller);
}

void AuditRecord::Finish(std::string_view caller, const Status& result,
                         std::string_view response) {
  const bool foreign_lease = UsesForeignLease(caller);
  const bool refusal = !verdict_.refused && IsRefusal(result);
  if (!IsAtLevel() && !foreign_lease && !refusal && !verdict_.audit) return;
  if (!undescribed_.empty()) Describe(undescribed_);
  std::string line = "\"caller\":";
  AppendText(verified_user_.empty()
                 ? std::string(caller)
                 : std::string(node::kUserCaller) + verified_user_,
             &line);
  AppendTextField("address", credentials_.peer, &line);
  AppendTextField("call", kind_->name, &line);
  line.append(",\"request\":{").append(fields_).append("}");
  if (truncated_) line += ",\"truncated\":true";
  AppendTextField("result", CodeName(result.code()), &line);
  if (result.reason() != Reason::kNone) {
    AppendTextField("reason", ReasonName(result.reason()), &line);
  }
  if (result.ok()) AppendOutcome(*kind_, response, &line);
  if (!verdict_.exceeds.empty()) {
    AppendTextField("exceeds", verdict_.exceeds, &line);
  }
  if (verdict_.suppressed > 0 && !IsAtLevel()) {
    line += ",\"suppressed\":" + std::to_string(verdict_.suppressed);
  }
  if (foreign_lease) line += ",\"foreign_lease\":true";
  // Anyone can cause refusals, so they must not displace these.
  log_->Add(line, /*important=*/result.ok() &&
                      (effect_ == Effect::kAdmin || foreign_lease));
}

}  // namespace strata::rpc
