#include "bench/cluster/messages.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "base/text.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr size_t kStampBytes = 8;
constexpr size_t kPoolBytes = 1 << 20;

// Values are cut from these random bytes.
std::string_view ValuePool() {
  static const std::string pool = [] {
    Random random(1);
    std::string bytes;
    while (bytes.size() < kPoolBytes) AppendLittle64(&bytes, random.Next());
    return bytes;
  }();
  return pool;
}

// Calls `each` with the pieces of the value that follow the stamp.
template <typename Each>
void ForEachPiece(const GeneratedPut& put, Each each) {
  const bool stamped = put.value_bytes >= kStampBytes;
  const uint64_t identity =
      uint64_t{crc32c::Value(put.key)} << 32 | put.value_bytes;
  const uint64_t version = stamped ? put.stamp : 0;
  size_t left = put.value_bytes - (stamped ? kStampBytes : 0);
  if (put.content == Content::kPod)
    return ForEachPodPiece(identity, version, left, each);
  size_t offset = Scatter(Scatter(identity) + version) % kPoolBytes;
  while (left > 0) {
    const std::string_view piece = ValuePool().substr(offset, left);
    each(piece);
    left -= piece.size();
    offset = 0;
  }
}

size_t PutBytes(const GeneratedPut& put) {
  return wire::BytesSize(put.key.size()) + wire::BytesSize(put.value_bytes) +
         wire::NonZeroSize(put.lease);
}

void AppendPut(const GeneratedPut& put, std::string* out) {
  out->reserve(out->size() + PutBytes(put));
  wire::AppendBytes(out, 1, put.key);
  wire::AppendLength(out, 2, put.value_bytes);
  if (put.value_bytes >= kStampBytes) AppendLittle64(out, put.stamp);
  ForEachPiece(put, [out](std::string_view piece) { out->append(piece); });
  if (put.lease != 0) wire::AppendInt(out, 3, put.lease);
}

// Appends a RequestOp whose `operation` has only a key.
void AppendKeyOperation(uint32_t branch, uint32_t operation,
                        std::string_view key, std::string* txn) {
  wire::AppendLength(txn, branch, wire::BytesSize(wire::BytesSize(key.size())));
  wire::AppendLength(txn, operation, wire::BytesSize(key.size()));
  wire::AppendBytes(txn, 1, key);
}

// Fields of TxnRequest and of RequestOp.
constexpr uint32_t kTxnCompare = 1, kTxnSuccess = 2, kTxnFailure = 3;
constexpr uint32_t kOpRange = 1, kOpPut = 2, kOpDelete = 3;

}  // namespace

std::string EncodePut(const GeneratedPut& put) {
  std::string request;
  AppendPut(put, &request);
  return request;
}

void AppendTxnPut(const GeneratedPut& put, std::string* txn) {
  const size_t bytes = PutBytes(put);
  wire::AppendLength(txn, kTxnSuccess, wire::BytesSize(bytes));
  wire::AppendLength(txn, kOpPut, bytes);
  AppendPut(put, txn);
}

void AppendTxnDelete(std::string_view key, std::string* txn) {
  AppendKeyOperation(kTxnSuccess, kOpDelete, key, txn);
}

std::string EncodeGuard(std::string_view key, int64_t mod_revision) {
  constexpr uint64_t kTargetModRevision = 2;
  std::string compare, txn;
  wire::AppendUint(&compare, 2, kTargetModRevision);
  wire::AppendBytes(&compare, 3, key);
  wire::AppendInt(&compare, 6, mod_revision);
  wire::AppendBytes(&txn, kTxnCompare, compare);
  // Kubernetes does not read the key when a create fails.
  if (mod_revision != 0) AppendKeyOperation(kTxnFailure, kOpRange, key, &txn);
  return txn;
}

std::string EncodeRange(std::string_view key, std::string_view end,
                        uint64_t limit, int64_t revision) {
  std::string request;
  wire::AppendBytes(&request, 1, key);
  if (!end.empty()) wire::AppendBytes(&request, 2, end);
  if (limit != 0) wire::AppendUint(&request, 3, limit);
  if (revision != 0) wire::AppendInt(&request, 4, revision);
  return request;
}

std::string EncodeWatch(std::string_view prefix, int64_t start_revision,
                        bool previous_values) {
  const std::string_view zero("\0", 1);
  std::string create = prefix.empty() ? EncodeRange(zero, zero)
                                      : EncodeRange(prefix, PrefixEnd(prefix));
  wire::AppendInt(&create, 3, start_revision);
  wire::AppendUint(&create, 6, previous_values ? 1 : 0);
  std::string request;
  wire::AppendBytes(&request, 1, create);
  return request;
}

std::string EncodeGrant(int64_t lease, int64_t ttl_seconds) {
  std::string request;
  wire::AppendInt(&request, 1, ttl_seconds);
  wire::AppendInt(&request, 2, lease);
  return request;
}

std::string EncodeCompact(int64_t revision, bool physical) {
  std::string request;
  wire::AppendInt(&request, 1, revision);
  wire::AppendUint(&request, 2, physical ? 1 : 0);
  return request;
}

uint64_t Row::stamp() const {
  return value.size() < kStampBytes ? 0 : LoadLittle64(value.data());
}

Row DecodeRow(std::string_view key_value) {
  Row row;
  wire::Reader reader(key_value);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == 1) row.key = field.bytes;
    if (field.number == 3) row.mod_revision = number;
    if (field.number == 4) row.version = number;
    if (field.number == 5) row.value = field.bytes;
    if (field.number == 6) row.lease = number;
  }
  return row;
}

Status VerifyRow(const Row& row, size_t value_bytes, Content content) {
  bool same = row.value.size() == value_bytes;
  if (same) {
    size_t at = value_bytes < kStampBytes ? 0 : kStampBytes;
    ForEachPiece({.key = row.key,
                  .value_bytes = value_bytes,
                  .stamp = row.stamp(),
                  .content = content},
                 [&](std::string_view piece) {
                   same = same && row.value.substr(at, piece.size()) == piece;
                   at += piece.size();
                 });
  }
  if (same) return Status::Ok();
  return DataLossError(
      Format("the server returned a wrong value for {}", Describe(row)));
}

std::string Describe(const Row& row) {
  return Format("key {} at revision {}", QuotedShort(row.key, 128),
                row.mod_revision);
}

int64_t RevisionOf(std::string_view response) {
  return client::NumberIn(client::BytesIn(response, 1), 3);
}

Status WatchCancellation(std::string_view response) {
  if (client::NumberIn(response, 4) == 0) return Status::Ok();
  if (client::NumberIn(response, 5) != 0) {
    return Status(Code::kAborted, "a watch fell behind the compaction");
  }
  return FailedPreconditionError(
      Format("the server canceled a watch: {}",
             QuotedShort(client::BytesIn(response, 6), 200)));
}

Status ListCompactedError() {
  return Status(Code::kAborted, "a list fell behind the compaction");
}

std::string NumberedKey(std::string_view prefix, uint64_t number) {
  constexpr size_t kDigits = 16;
  std::string key;
  key.reserve(prefix.size() + kDigits);
  key = prefix;
  uint64_t digits = Scatter(number);
  for (size_t i = 0; i < kDigits; ++i, digits >>= 4) {
    key += "0123456789abcdef"[digits & 15];
  }
  return key;
}

}  // namespace strata::bench
