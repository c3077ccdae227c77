#include "rpc/channel/codec.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/wire.h"
#include "engine/key_value.h"
#include "engine/stamp.h"
#include "engine/store/own_compares.h"
#include "engine/store/ttl.h"
#include "rpc/api/deadline_call.h"

namespace strata::client {
namespace {

using Pin = std::shared_ptr<const void>;

// etcd's numbers: KEY, VERSION, CREATE, MOD, VALUE and NONE, ASCEND, DESCEND.
static_assert(static_cast<int>(SortTarget::kValue) == 4);
static_assert(static_cast<int>(SortOrder::kDescend) == 2);
// EQUAL, GREATER, LESS, NOT_EQUAL and VERSION, CREATE, MOD, VALUE, LEASE.
static_assert(static_cast<int>(CompareResult::kNotEqual) == 3);
static_assert(static_cast<int>(CompareTarget::kLease) == 4);

std::string EncodeCompare(const Compare& compare) {
  std::string out;
  wire::AppendNonZero(&out, 1, static_cast<int>(compare.result));
  wire::AppendNonZero(&out, 2, static_cast<int>(compare.target));
  wire::AppendNonEmpty(&out, 3, compare.range.key);
  // A oneof field is encoded even if it is zero.
  if (engine::IsOwnTarget(compare.target))
    wire::AppendInt(&out, 6, compare.number);
  switch (compare.target) {
    case CompareTarget::kVersion:
      wire::AppendInt(&out, 4, compare.number);
      break;
    case CompareTarget::kCreate:
      wire::AppendInt(&out, 5, compare.number);
      break;
    case CompareTarget::kMod:
      wire::AppendInt(&out, 6, compare.number);
      break;
    case CompareTarget::kValue:
      wire::AppendBytes(&out, 7, compare.value);
      break;
    case CompareTarget::kLease:
      wire::AppendInt(&out, 8, compare.number);
      break;
  }
  wire::AppendNonEmpty(&out, 64, compare.range.end);
  return out;
}

std::string EncodeOp(const Op& op, bool serializable) {
  std::string out;
  std::visit(
      [&](const auto& request) {
        using Request = std::decay_t<decltype(request)>;
        if constexpr (std::is_same_v<Request, RangeRequest>) {
          wire::AppendBytes(&out, 1, Encode(request, serializable));
        } else if constexpr (std::is_same_v<Request, PutRequest>) {
          wire::AppendBytes(&out, 2, Encode(request));
        } else if constexpr (std::is_same_v<Request, DeleteRangeRequest>) {
          wire::AppendBytes(&out, 3, Encode(request));
        } else {
          wire::AppendBytes(&out, 4, Encode(*request, serializable));
        }
      },
      op);
  return out;
}

Status NoMessage() {
  return Status(Code::kDataLoss, "cannot decode the member's response");
}

// Calls `take(field)` for each field of a message.
template <typename Take>
Status ForEach(std::string_view message, const Take& take) {
  wire::Reader reader(message);
  wire::Field field;
  while (reader.Next(&field)) take(field);
  return reader.ok() ? Status::Ok() : NoMessage();
}

Revision RevisionOf(std::string_view header) {
  return Revision(NumberIn(header, 3));
}

// Iterating over a result cannot report an error, so it is checked here.
Status CheckKeyValues(const RangeResult& result) {
  for (const std::string_view kv : result.kvs) {
    if (!engine::DecodeKeyValue(kv).ok()) return NoMessage();
  }
  return Status::Ok();
}

Status Read(std::string_view message, const Pin& pin, RangeResult* result) {
  result->pin = pin;
  RETURN_IF_ERROR(ForEach(message, [&](const wire::Field& field) {
    if (field.number == 1) result->revision = RevisionOf(field.bytes);
    if (field.number == 2) result->kvs.push_back(field.bytes);
    if (field.number == 3) result->more = field.varint != 0;
    if (field.number == 4) result->count = static_cast<int64_t>(field.varint);
  }));
  return CheckKeyValues(*result);
}

// Adds a previous key-value, which has no header of its own.
void AddPrev(std::string_view kv, const Pin& pin, RangeResult* prev) {
  prev->pin = pin;
  prev->kvs.push_back(kv);
  prev->count = static_cast<int64_t>(prev->kvs.size());
}

Status Read(std::string_view message, const Pin& pin, PutResult* result) {
  RETURN_IF_ERROR(ForEach(message, [&](const wire::Field& field) {
    if (field.number == 1) result->revision = RevisionOf(field.bytes);
    if (field.number == 2) AddPrev(field.bytes, pin, &result->prev);
  }));
  return CheckKeyValues(result->prev);
}

Status Read(std::string_view message, const Pin& pin,
            DeleteRangeResult* result) {
  RETURN_IF_ERROR(ForEach(message, [&](const wire::Field& field) {
    if (field.number == 1) result->revision = RevisionOf(field.bytes);
    if (field.number == 2) result->deleted = static_cast<int64_t>(field.varint);
    if (field.number == 3) AddPrev(field.bytes, pin, &result->prev);
  }));
  return CheckKeyValues(result->prev);
}

// No request is nested more deeply (library/db/txn_shape.h), so no valid
// response is. Without a limit, a response could overflow the stack.
constexpr int kResponseDepthMax = 256;

Status Read(std::string_view message, const Pin& pin, TxnResult* result,
            int depth = 0);

template <typename Result>
StatusOr<OpResult> ReadOp(std::string_view message, const Pin& pin) {
  Result result;
  RETURN_IF_ERROR(Read(message, pin, &result));
  return OpResult(std::move(result));
}

StatusOr<OpResult> ReadOp(std::string_view response, const Pin& pin,
                          int depth) {
  wire::Reader reader(response);
  wire::Field field;
  if (!reader.Next(&field)) return NoMessage();
  switch (field.number) {
    case 1:
      return ReadOp<RangeResult>(field.bytes, pin);
    case 2:
      return ReadOp<PutResult>(field.bytes, pin);
    case 3:
      return ReadOp<DeleteRangeResult>(field.bytes, pin);
    case 4: {
      auto nested = std::make_unique<TxnResult>();
      RETURN_IF_ERROR(Read(field.bytes, pin, nested.get(), depth + 1));
      return OpResult(std::move(nested));
    }
    default:
      return NoMessage();
  }
}

Status Read(std::string_view message, const Pin& pin, TxnResult* result,
            int depth) {
  if (depth > kResponseDepthMax) return NoMessage();
  Status wrong;
  RETURN_IF_ERROR(ForEach(message, [&](const wire::Field& field) {
    if (field.number == 1) result->revision = RevisionOf(field.bytes);
    if (field.number == 2) result->succeeded = field.varint != 0;
    if (field.number != 3) return;
    StatusOr<OpResult> response = ReadOp(field.bytes, pin, depth);
    if (!response.ok()) wrong = response.status();
    if (response.ok()) result->responses.push_back(std::move(*response));
  }));
  return wrong;
}

template <typename Result>
StatusOr<Result> Decode(std::string answer) {
  const auto bytes = std::make_shared<const std::string>(std::move(answer));
  Result result;
  RETURN_IF_ERROR(Read(*bytes, bytes, &result));
  return result;
}

}  // namespace

std::string Encode(const RangeRequest& request, bool serializable) {
  std::string out;
  wire::AppendNonEmpty(&out, 1, request.range.key);
  wire::AppendNonEmpty(&out, 2, request.range.end);
  wire::AppendNonZero(&out, 3, request.limit);
  wire::AppendNonZero(&out, 4, request.revision.value());
  wire::AppendNonZero(&out, 5, static_cast<int>(request.sort_order));
  wire::AppendNonZero(&out, 6, static_cast<int>(request.sort_target));
  wire::AppendNonZero(&out, 7, serializable);
  wire::AppendNonZero(&out, 8, request.keys_only);
  wire::AppendNonZero(&out, 9, request.count_only);
  wire::AppendNonZero(&out, 10, request.min_mod_revision.value());
  wire::AppendNonZero(&out, 11, request.max_mod_revision.value());
  wire::AppendNonZero(&out, 12, request.min_create_revision.value());
  wire::AppendNonZero(&out, 13, request.max_create_revision.value());
  return out;
}

std::string Encode(const PutRequest& request) {
  std::string out;
  out.reserve(request.key.size() + request.value.size() + 32);
  wire::AppendNonEmpty(&out, 1, request.key);
  wire::AppendNonEmpty(&out, 2, request.value);
  wire::AppendNonZero(&out, 3, request.lease.value());
  wire::AppendNonZero(&out, 4, request.prev_kv);
  wire::AppendNonZero(&out, 5, request.ignore_value);
  wire::AppendNonZero(&out, 6, request.ignore_lease);
  wire::AppendNonZero(&out, engine::kTtlField, engine::EncodeTtl(request.ttl));
  return out;
}

std::string Encode(const DeleteRangeRequest& request) {
  std::string out;
  wire::AppendNonEmpty(&out, 1, request.range.key);
  wire::AppendNonEmpty(&out, 2, request.range.end);
  wire::AppendNonZero(&out, 3, request.prev_kv);
  return out;
}

std::string Encode(const TxnRequest& request, bool serializable) {
  std::string out;
  for (const Compare& compare : request.compare) {
    wire::AppendBytes(&out, 1, EncodeCompare(compare));
  }
  for (const Op& op : request.success) {
    wire::AppendBytes(&out, 2, EncodeOp(op, serializable));
  }
  for (const Op& op : request.failure) {
    wire::AppendBytes(&out, 3, EncodeOp(op, serializable));
  }
  return out;
}

StatusOr<RangeResult> DecodeRange(std::string answer) {
  return Decode<RangeResult>(std::move(answer));
}
StatusOr<PutResult> DecodePut(std::string answer) {
  return Decode<PutResult>(std::move(answer));
}
StatusOr<DeleteRangeResult> DecodeDeleteRange(std::string answer) {
  return Decode<DeleteRangeResult>(std::move(answer));
}
StatusOr<TxnResult> DecodeTxn(std::string answer) {
  return Decode<TxnResult>(std::move(answer));
}

StatusOr<std::optional<RecordWithDeadline>> DecodeWithDeadline(
    std::string answer) {
  const Duration deadline(NumberIn(answer, rpc::kDeadlineField));
  ASSIGN_OR_RETURN(RangeResult range, DecodeRange(std::move(answer)));
  if (range.kvs.empty()) return std::optional<RecordWithDeadline>();
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(range.kvs[0]));
  RecordWithDeadline found = {{kv, std::move(range.pin)}, std::nullopt};
  if (deadline != Duration::zero())
    found.deadline = engine::TimestampOf(deadline.count());
  return std::optional(std::move(found));
}

int64_t NumberIn(std::string_view message, uint32_t number) {
  uint64_t found = 0;
  wire::Reader reader(message);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == number) found = field.varint;
  }
  return static_cast<int64_t>(found);
}

std::string_view BytesIn(std::string_view message, uint32_t number) {
  std::string_view found;
  wire::Reader reader(message);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == number) found = field.bytes;
  }
  return found;
}

std::vector<ClusterMember> DecodeMembers(std::string_view answer) {
  std::vector<ClusterMember> members;
  wire::Reader reader(answer);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number != 2) continue;
    ClusterMember& member = members.emplace_back();
    wire::Reader fields(field.bytes);
    wire::Field each;
    while (fields.Next(&each)) {
      if (each.number == 1) member.id = MemberId(each.varint);
      if (each.number == 2) member.name = std::string(each.bytes);
      if (each.number == 3) member.peer_urls.emplace_back(each.bytes);
      if (each.number == 4) member.client_urls.emplace_back(each.bytes);
      if (each.number == 5) member.is_learner = each.varint != 0;
    }
  }
  return members;
}

Revision RevisionIn(std::string_view answer) {
  return RevisionOf(BytesIn(answer, 1));
}

}  // namespace strata::client
