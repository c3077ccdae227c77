#include "node/state/plain_write.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/wire.h"
#include "engine/store/ttl.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/entry_stamp.h"
#include "node/state/quota.h"

namespace strata::node {
namespace {

using LoggedRequest = etcdserverpb::InternalRaftRequest;
using LoggedPut = etcdserverpb::PutRequest;
using LoggedOp = etcdserverpb::RequestOp;
namespace plain = engine::plain;

static_assert(plain::kSuccessField ==
                  etcdserverpb::TxnRequest::kSuccessFieldNumber &&
              plain::kPutField == LoggedOp::kRequestPutFieldNumber &&
              plain::kDeleteField == LoggedOp::kRequestDeleteRangeFieldNumber &&
              plain::kIgnoreLeaseField == LoggedPut::kIgnoreLeaseFieldNumber &&
              engine::kTtlField == LoggedPut::kStrataTtlFieldNumber);

constexpr uint64_t kTimeTag =
    uint64_t{etcdserverpb::RequestHeader::kTimeMicrosFieldNumber} << 3 |
    static_cast<uint64_t>(wire::Type::kFixed64);

constexpr uint32_t kPlaceField =
    etcdserverpb::RequestHeader::kKnownRevisionFieldNumber;

uint64_t HeaderBytes(const PlainWrite::Header& header) {
  return wire::NonZeroSize(header.id) + kEntryTimeBytes +
         VarintSize(uint64_t{kPlaceField} << 3) +
         VarintSize(header.before.value());
}

static_assert(engine::kAuthorField == LoggedPut::kStrataByFieldNumber);
uint64_t AuthorBytes(std::string_view by) {
  if (by.empty()) return 0;
  return VarintSize(uint64_t{engine::kAuthorField} << 3) +
         VarintSize(by.size()) + by.size();
}

}  // namespace

PlainWrite::PlainWrite(const engine::PlainOp& op, std::string_view by)
    : op_(op), by_(by), body_bytes_(plain::BodyBytes(op) + AuthorBytes(by)) {
  Count(op);
}

PlainWrite::PlainWrite(const PutRequest& put, std::string_view by)
    : PlainWrite(engine::PlainOp{.key = put.key,
                                 .value = put.value,
                                 .lease = put.lease,
                                 .ignore_lease = put.ignore_lease,
                                 .ttl = put.ttl},
                 by) {
  if (put.prev_kv || put.ignore_value) is_plain_ = false;
}

PlainWrite::PlainWrite(const DeleteRangeRequest& erase, std::string_view by)
    : PlainWrite(engine::PlainOp::Delete(erase.range), by) {
  if (erase.prev_kv) is_plain_ = false;
}

PlainWrite PlainWrite::Batch(std::string_view ops, std::string_view by) {
  PlainWrite write;
  write.is_batch_ = true;
  write.ops_ = ops;
  write.by_ = by;
  write.body_bytes_ = ops.size() + AuthorBytes(by);
  for (engine::PlainOp op; engine::ConsumeOp(&ops, &op);) write.Count(op);
  if (!ops.empty()) write.is_plain_ = false;
  return write;
}

void PlainWrite::Count(const engine::PlainOp& op) {
  ++operations_;
  if (!engine::IsValid(op)) is_plain_ = false;
  if (op.deletes) {
    deletes_ranges_ |= !op.range().single();
    return;
  }
  ++puts_;
  if (op.ignore_lease && std::cmp_less(puts_, operations_))
    keeps_lease_after_delete_ = true;
  quota_cost_ += kPutOverhead + op.key.size() + op.value.size();
}

uint64_t PlainWrite::EncodedBytes(const Header& header) const {
  // The header's tag takes a second byte.
  return wire::NonZeroSize(call_) + wire::BytesSize(body_bytes_) + 1 +
         wire::BytesSize(HeaderBytes(header));
}

void PlainWrite::Encode(const Header& header, std::string* out) const {
  const uint64_t bytes = EncodedBytes(header);
  out->clear();
  out->resize_and_overwrite(bytes, [bytes](char*, size_t) { return bytes; });
  char* at =
      wire::StoreNonZero(out->data(), LoggedRequest::kIDFieldNumber, call_);
  if (is_batch_) {
    at = wire::StoreLength(at, LoggedRequest::kTxnFieldNumber, body_bytes_);
    at += ops_.copy(at, ops_.size());
  } else {
    const uint32_t field = op_.deletes ? LoggedRequest::kDeleteRangeFieldNumber
                                       : LoggedRequest::kPutFieldNumber;
    at = plain::StoreBody(wire::StoreLength(at, field, body_bytes_), op_);
  }
  at = wire::StoreNonEmpty(at, engine::kAuthorField, by_);
  at = wire::StoreLength(at, LoggedRequest::kHeaderFieldNumber,
                         HeaderBytes(header));
  at = wire::StoreNonZero(at, etcdserverpb::RequestHeader::kIDFieldNumber,
                          header.id);
  at = wire::StoreVarint(at, kTimeTag);
  StoreLittle64(at, static_cast<uint64_t>(header.time_micros));
  at = wire::StoreNonZero(at + sizeof header.time_micros, kPlaceField,
                          header.before.value());
  CHECK(at == out->data() + out->size());
}

}  // namespace strata::node
