#include "node/state/command.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "node/auth/auth_store.h"
#include "node/cluster/lineage/history.h"
#include "strata/level.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;
using Fields = std::vector<const google::protobuf::FieldDescriptor*>;

constexpr std::string_view kMembersPath = "/0/members/";
constexpr std::string_view kAttributesSuffix = "/attributes";
constexpr std::string_view kVersionPath = "/0/version";

// Maximum nesting of messages; a nested transaction takes two levels. etcd's
// limit on operations (128, unless --max-txn-ops raises it) bounds depth too.
constexpr int kMaxDepth = 2000;

// If a request has several kinds, etcd applies the first one in this list.
// Kinds that are not listed follow in order of field number.
constexpr int kFirstKinds[] = {
    InternalRaftRequest::kV2FieldNumber,
    InternalRaftRequest::kClusterVersionSetFieldNumber,
    InternalRaftRequest::kClusterMemberAttrSetFieldNumber,
    InternalRaftRequest::kDowngradeInfoSetFieldNumber,
    InternalRaftRequest::kDowngradeVersionTestFieldNumber,
    InternalRaftRequest::kRangeFieldNumber,
    InternalRaftRequest::kPutFieldNumber,
    InternalRaftRequest::kDeleteRangeFieldNumber,
    InternalRaftRequest::kTxnFieldNumber,
    InternalRaftRequest::kCompactionFieldNumber,
    InternalRaftRequest::kLeaseGrantFieldNumber,
    InternalRaftRequest::kLeaseRevokeFieldNumber,
    InternalRaftRequest::kLeaseCheckpointFieldNumber,
    InternalRaftRequest::kAlarmFieldNumber,
    InternalRaftRequest::kAuthenticateFieldNumber,
};

std::string EntryName(LogIndex index) { return Format("log entry {}", index); }

bool IsKind(uint32_t field) {
  return field != InternalRaftRequest::kHeaderFieldNumber &&
         field != InternalRaftRequest::kIDFieldNumber;
}

// Returns the fields set besides header and id. etcd and strata set just one.
Fields KindsOf(const InternalRaftRequest& request) {
  Fields fields;
  request.GetReflection()->ListFields(request, &fields);
  std::erase_if(fields, [](const auto* field) {
    return !IsKind(static_cast<uint32_t>(field->number()));
  });
  return fields;
}

// Returns the field number of the only kind in the encoded bytes, or 0. It is a
// fast path, as most entries have one kind.
uint32_t OnlyKindOf(std::string_view bytes) {
  wire::Reader reader(bytes);
  uint32_t kind = 0;
  for (wire::Field field; reader.Next(&field);) {
    if (!IsKind(field.number)) continue;
    if (kind != 0) return 0;
    kind = field.number;
  }
  return reader.ok() ? kind : 0;
}

void KeepOneKind(InternalRaftRequest* request) {
  Fields kinds = KindsOf(*request);
  const auto turn = [](const google::protobuf::FieldDescriptor* kind) {
    return std::ranges::find(kFirstKinds, kind->number()) -
           std::begin(kFirstKinds);
  };
  std::ranges::stable_sort(kinds, {}, turn);
  for (size_t i = 1; i < kinds.size(); ++i) {
    request->GetReflection()->ClearField(request, kinds[i]);
  }
}

// Parses as deeply as etcd may nest; the protobuf library's own limit is 100.
bool ParseDeep(std::string_view bytes, InternalRaftRequest* request) {
  google::protobuf::io::CodedInputStream input(
      reinterpret_cast<const uint8_t*>(bytes.data()),
      static_cast<int>(bytes.size()));
  input.SetRecursionLimit(kMaxDepth);
  return request->ParseFromCodedStream(&input) && input.ConsumedEntireMessage();
}

// etcd 3.4 and 3.5 allow user and role names that are not UTF-8, which the
// protobuf library rejects. Returns the message with such names escaped, alike
// on all strata members, or nothing if the bytes are not a message.
std::optional<std::string> WithReadableNames(
    const google::protobuf::Descriptor& type, std::string_view bytes) {
  std::string out;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const auto* const known =
        type.FindFieldByNumber(static_cast<int>(field.number));
    if (field.type != wire::Type::kBytes) {
      wire::AppendUint(&out, field.number, field.varint);
    } else if (known == nullptr) {
      wire::AppendBytes(&out, field.number, field.bytes);
    } else if (known->message_type() != nullptr) {
      const auto inner = WithReadableNames(*known->message_type(), field.bytes);
      if (!inner) return std::nullopt;
      wire::AppendBytes(&out, field.number, *inner);
    } else if (known->type() ==
                   google::protobuf::FieldDescriptor::TYPE_STRING &&
               !IsUtf8(field.bytes)) {
      wire::AppendBytes(&out, field.number, Printable(field.bytes, SIZE_MAX));
    } else {
      wire::AppendBytes(&out, field.number, field.bytes);
    }
  }
  return reader.ok() ? std::optional(std::move(out)) : std::nullopt;
}

bool ParseNamed(const std::string& bytes, InternalRaftRequest* request) {
  const auto readable =
      WithReadableNames(*InternalRaftRequest::descriptor(), bytes);
  return readable && *readable != bytes && request->ParseFromString(*readable);
}

bool ParseRequest(const std::string& bytes, InternalRaftRequest* request) {
  // protobuf marks a oneof as set before it allocates the value. If that
  // throws, an operation has a wild pointer, so the transaction is leaked.
  const auto leak = [](auto* broken) { std::ignore = broken->release_txn(); };
  std::unique_ptr<InternalRaftRequest, decltype(leak)> parsing(request, leak);
  const bool parsed = request->ParseFromString(bytes) ||
                      ParseDeep(bytes, request) || ParseNamed(bytes, request);
  std::ignore = parsing.release();
  if (!parsed) return false;
  if (OnlyKindOf(bytes) == 0) KeepOneKind(request);
  return true;
}

// If the only kind in `bytes` is a transaction, returns the request without the
// operations at the front of that transaction, and sets `*ops` to them.
std::optional<std::string> WithoutOps(std::string_view bytes,
                                      std::string_view* ops) {
  if (OnlyKindOf(bytes) != InternalRaftRequest::kTxnFieldNumber)
    return std::nullopt;
  std::string out;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.type == wire::Type::kVarint && !IsKind(field.number)) {
      wire::AppendUint(&out, field.number, field.varint);
      continue;
    }
    if (field.type != wire::Type::kBytes) return std::nullopt;
    std::string_view rest = field.bytes;
    if (IsKind(field.number)) {
      for (engine::PlainOp op; engine::ConsumeOp(&rest, &op);) {
      }
      if (rest.size() >= PlainWrite::kLargeBatchBytes) return std::nullopt;
      *ops = field.bytes.substr(0, field.bytes.size() - rest.size());
    }
    wire::AppendBytes(&out, field.number, rest);
  }
  return out;
}

// Returns Outline::batch. Without one, `*command` is left unspecified.
std::optional<PlainWrite> DecodeBatch(std::string_view bytes,
                                      Command* command) {
  std::string_view ops;
  const std::optional<std::string> rest = WithoutOps(bytes, &ops);
  if (!rest.has_value()) return std::nullopt;
  const PlainWrite batch = PlainWrite::Batch(ops);
  if (!batch.stays_encoded()) return std::nullopt;
  auto* const request = &command->emplace<InternalRaftRequest>();
  if (!ParseRequest(*rest, request)) return std::nullopt;
  const etcdserverpb::TxnRequest& txn = request->txn();
  if (txn.compare_size() + txn.success_size() + txn.failure_size() > 0)
    return std::nullopt;
  return batch;
}

bool IsKnown(const InternalRaftRequest& request) {
  return request.has_v2() || request.has_range() || request.has_put() ||
         request.has_delete_range() || request.has_txn() ||
         request.has_compaction() || request.has_lease_grant() ||
         request.has_lease_revoke() || request.has_lease_checkpoint() ||
         request.has_alarm() || request.has_cluster_version_set() ||
         request.has_downgrade_info_set() ||
         request.has_cluster_member_attr_set() ||
         request.has_downgrade_version_test() || AuthStore::Takes(request);
}

Status CheckVersionIsKnown(std::string_view version) {
  const Status known = Level::OfClusterVersion(version).status();
  // A malformed version is refused when it is applied.
  return known.code() == Code::kFailedPrecondition ? known : Status::Ok();
}

Status CheckV2(const etcdserverpb::Request& request) {
  const auto put = ParseV2Put(request);
  if (put.ok() && put->kind == V2Put::Kind::kClusterVersion) {
    return CheckVersionIsKnown(put->value);
  }
  const Status& status = put.status();
  return status.code() == Code::kUnimplemented ? status : Status::Ok();
}

// Nearly every request can be applied, or refused by all members alike. A
// request stops the member if it needs something this version lacks: keys of
// the v2 API, or the rules of a later release. Only a client of an etcd member
// in the same cluster can make such a request.
Status CheckRequest(const InternalRaftRequest& request) {
  if (request.has_v2()) return CheckV2(request.v2());
  if (request.has_cluster_version_set()) {
    return CheckVersionIsKnown(request.cluster_version_set().ver());
  }
  if (IsKnown(request)) return Status::Ok();
  const Fields kinds = KindsOf(request);
  // A request without a kind is a no-op.
  if (kinds.empty() &&
      request.GetReflection()->GetUnknownFields(request).empty()) {
    return Status::Ok();
  }
  return UnimplementedError(Format(
      "cannot be applied: it is {}, which this version of strata does not "
      "support",
      kinds.empty() ? "an unknown request type" : kinds.front()->name()));
}

// Decodes a ConfChangeV2 of one member, which neither etcd nor strata writes.
// Changes of several members, or in two steps, carry no member records.
StatusOr<raft::ConfChange> DecodeSingleChange(std::string_view data) {
  ASSIGN_OR_RETURN(raft::ConfChangeV2 change, raft::DecodeConfChangeV2(data));
  // No joint change has begun, so leaving one is a no-op: a change of member 0.
  if (change.LeavesJoint()) return raft::ConfChange();
  if (change.transition != raft::ConfChangeTransition::kAuto ||
      change.changes.size() != 1) {
    return UnimplementedError(
        "is a joint membership change, which this version of strata does not "
        "support");
  }
  return raft::ConfChange{.type = change.changes.front().type,
                          .node = change.changes.front().node,
                          .context = std::move(change.context)};
}

// Whether the request creates a key of the v2 API. Requests that need an
// existing key, including deletes, find none.
bool MakesV2Key(const etcdserverpb::Request& request) {
  if (request.method() == "POST") return true;
  if (request.method() != "PUT") return false;
  if (request.has_prevexist()) return !request.prevexist();
  return request.previndex() == 0 && request.prevvalue().empty();
}

}  // namespace

StatusOr<Command> DecodeCommand(const raft::Entry& entry) {
  Command command;
  RETURN_IF_ERROR(DecodeCommand(entry, &command));
  return command;
}

Status DecodeCommand(const raft::Entry& entry, Command* command) {
  if (entry.type != raft::EntryType::kNormal) {
    auto change = entry.type == raft::EntryType::kConfChange
                      ? raft::DecodeConfChange(entry.data)
                      : DecodeSingleChange(entry.data);
    if (!change.ok()) {
      return change.status().WithContext(EntryName(entry.index));
    }
    *command = std::move(*change);
    return Status::Ok();
  }
  if (entry.data.empty() || IsMark(entry.data)) {
    *command = std::monostate();
    return Status::Ok();
  }
  InternalRaftRequest* request = std::get_if<InternalRaftRequest>(command);
  if (request == nullptr) request = &command->emplace<InternalRaftRequest>();
  if (ParseRequest(entry.data, request)) return Status::Ok();
  request->Clear();
  if (request->mutable_v2()->ParseFromString(entry.data)) return Status::Ok();
  return DataLossError(Format("{} of {} bytes is not a request",
                              EntryName(entry.index), entry.data.size()));
}

Status DecodeOutline(const raft::Entry& entry, Outline* outline) {
  outline->batch.reset();
  if (entry.data.size() >= PlainWrite::kLargeBatchBytes &&
      entry.type == raft::EntryType::kNormal) {
    outline->batch = DecodeBatch(entry.data, &outline->command);
  }
  return outline->batch ? Status::Ok()
                        : DecodeCommand(entry, &outline->command);
}

bool WritesOnlyKeys(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal) return false;
  const uint32_t kind = OnlyKindOf(entry.data);
  return kind == InternalRaftRequest::kPutFieldNumber ||
         kind == InternalRaftRequest::kDeleteRangeFieldNumber ||
         kind == InternalRaftRequest::kTxnFieldNumber;
}

Status CheckCommand(const Command& command, LogIndex index) {
  const auto* request = std::get_if<InternalRaftRequest>(&command);
  if (request == nullptr) return Status::Ok();
  return CheckRequest(*request).WithContext(EntryName(index));
}

void AddWrittenKeys(const etcdserverpb::InternalRaftRequest& request,
                    std::vector<std::string_view>* keys) {
  if (request.has_put()) keys->push_back(request.put().key());
  if (request.has_delete_range()) keys->push_back(request.delete_range().key());
  for (const etcdserverpb::RequestOp& op : request.txn().success()) {
    if (op.has_request_put()) keys->push_back(op.request_put().key());
    if (op.has_request_delete_range())
      keys->push_back(op.request_delete_range().key());
  }
}

StatusOr<V2Put> ParseV2Put(const etcdserverpb::Request& request) {
  std::string_view path = request.path();
  if (request.method() == "PUT" && path == kVersionPath) {
    return V2Put{V2Put::Kind::kClusterVersion, MemberId(), request.val()};
  }
  if (request.method() == "PUT" && path.starts_with(kMembersPath) &&
      path.ends_with(kAttributesSuffix)) {
    path.remove_prefix(kMembersPath.size());
    path.remove_suffix(std::min(path.size(), kAttributesSuffix.size()));
    if (const auto id = ParseInteger<uint64_t>(path, /*base=*/16)) {
      return V2Put{V2Put::Kind::kMemberAttributes, MemberId(*id),
                   request.val()};
    }
  }
  if (!MakesV2Key(request)) {
    return NotFoundError(
        Format("the v2 API has no key {}", Printable(request.path())));
  }
  return UnimplementedError(
      Format("a v2 request, {} {}, cannot be applied: strata has no v2 API",
             request.method(), Printable(request.path())));
}

}  // namespace strata::node
