#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/wire.h"
#include "engine/requests.h"
#include "engine/store/ttl.h"

// Puts and deletes that have no condition and return no key-value. Their one
// encoding is the field `success` of etcd's TxnRequest. So a batch goes into
// the log as it is, and is applied from there without a message for each
// operation.
namespace strata::engine {

struct PlainOp {
  static PlainOp Delete(const KeyRange& range) {
    return {.deletes = true, .key = range.key, .value = range.end};
  }
  PutRequest put() const {
    return {.key = key,
            .value = value,
            .lease = lease,
            .ignore_lease = ignore_lease,
            .ttl = ttl};
  }
  Op request() const {
    if (deletes) return DeleteRangeRequest{.range = range()};
    return put();
  }
  KeyRange range() const { return {key, deletes ? value : std::string_view()}; }

  bool deletes = false;
  std::string_view key = {};
  std::string_view value = {};  // of a delete: the end of its KeyRange
  LeaseId lease = {};
  bool ignore_lease = false;
  std::optional<Duration> ttl = std::nullopt;
};

struct OpsResult {
  Revision revision = {};  // of the store afterwards
  bool changed = false;
};

namespace plain {

inline constexpr uint32_t kSuccessField = 2;                // of TxnRequest
inline constexpr uint32_t kPutField = 2, kDeleteField = 3;  // of RequestOp
inline constexpr uint32_t kKeyField = 1, kValueField = 2, kLeaseField = 3,
                          kIgnoreLeaseField = 6;

// The body is a PutRequest or a DeleteRangeRequest.
inline uint64_t BodyBytes(const PlainOp& op) {
  constexpr uint64_t kTtlTagBytes = VarintSize(uint64_t{kTtlField} << 3);
  return wire::NonEmptySize(op.key) + wire::NonEmptySize(op.value) +
         wire::NonZeroSize(op.lease.value()) +
         wire::NonZeroSize(op.ignore_lease ? 1 : 0) +
         (op.ttl ? kTtlTagBytes + VarintSize(op.ttl->count()) : 0);
}
inline char* StoreBody(char* out, const PlainOp& op) {
  out = wire::StoreNonEmpty(out, kKeyField, op.key);
  out = wire::StoreNonEmpty(out, kValueField, op.value);
  out = wire::StoreNonZero(out, kLeaseField, op.lease.value());
  out = wire::StoreNonZero(out, kIgnoreLeaseField, op.ignore_lease ? 1 : 0);
  return op.ttl ? wire::StoreUint(out, kTtlField, op.ttl->count()) : out;
}

// Takes a field from the front of `bytes`, if it has this number and a length.
[[gnu::always_inline]] inline bool Consume(std::string_view* bytes,
                                           uint32_t field,
                                           std::string_view* content) {
  const auto tag = field << 3 | static_cast<uint32_t>(wire::Type::kBytes);
  if (bytes->size() < 2 || bytes->front() != static_cast<char>(tag))
    return false;
  std::string_view rest = *bytes;
  uint64_t size = static_cast<uint8_t>(rest[1]);
  rest.remove_prefix(size < 0x80 ? 2 : 1);
  if (size >= 0x80 && !ConsumeVarint64(&rest, &size)) return false;
  if (size > rest.size()) return false;
  *content = {rest.data(), size};
  rest.remove_prefix(size);
  *bytes = rest;
  return true;
}

// Reads what follows the key and the value of a put.
inline bool ReadOptions(std::string_view bytes, PlainOp* op) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.type != wire::Type::kVarint) return false;
    if (field.number == kLeaseField) {
      op->lease = LeaseId(number);
    } else if (field.number == kIgnoreLeaseField) {
      op->ignore_lease = number != 0;
    } else if (field.number == kTtlField) {
      op->ttl = Duration(number);
    } else {
      return false;
    }
  }
  return reader.ok();
}

}  // namespace plain

// Whether a store can be given `op`. Others need the checks of a request.
inline bool IsValid(const PlainOp& op) {
  return !op.key.empty() && (!op.ttl || IsValidTtl(*op.ttl)) &&
         (!op.ignore_lease || op.lease == LeaseId());
}

[[gnu::flatten]] inline void AppendOp(std::string* ops, const PlainOp& op) {
  const uint64_t body = plain::BodyBytes(op);
  const size_t before = ops->size();
  ops->resize_and_overwrite(
      before + wire::BytesSize(wire::BytesSize(body)),
      [&](char* data, size_t /*room*/) {
        char* at = wire::StoreLength(data + before, plain::kSuccessField,
                                     wire::BytesSize(body));
        at = wire::StoreLength(
            at, op.deletes ? plain::kDeleteField : plain::kPutField, body);
        return plain::StoreBody(at, op) - data;
      });
}

// Takes the first operation from `*ops`. False, without a change of `*ops`, at
// the end, and for any other field or kind of operation.
[[gnu::always_inline]] inline bool ConsumeOp(std::string_view* ops,
                                             PlainOp* op) {
  std::string_view rest = *ops, request, body;
  if (!plain::Consume(&rest, plain::kSuccessField, &request)) return false;
  *op = {};
  if (!plain::Consume(&request, plain::kPutField, &body)) {
    if (!plain::Consume(&request, plain::kDeleteField, &body)) return false;
    op->deletes = true;
  }
  plain::Consume(&body, plain::kKeyField, &op->key);
  plain::Consume(&body, plain::kValueField, &op->value);
  if (!request.empty() ||
      (!body.empty() && (op->deletes || !plain::ReadOptions(body, op)))) {
    return false;
  }
  *ops = rest;
  return true;
}

}  // namespace strata::engine
