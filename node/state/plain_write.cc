#include "node/state/plain_write.h"

#include <bit>
#include <functional>
#include <variant>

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
using LoggedDelete = etcdserverpb::DeleteRangeRequest;
using LoggedOp = etcdserverpb::RequestOp;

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

static_assert(engine::kTtlField == LoggedPut::kStrataTtlFieldNumber);
constexpr uint64_t kTtlTagBytes = VarintSize(uint64_t{engine::kTtlField} << 3);

static_assert(engine::kAuthorField == LoggedPut::kStrataByFieldNumber);
uint64_t AuthorBytes(std::string_view by) {
  if (by.empty()) return 0;
  return VarintSize(uint64_t{engine::kAuthorField} << 3) +
         VarintSize(by.size()) + by.size();
}

bool IsPlain(const PutRequest& put) {
  return !put.key.empty() && !put.prev_kv && !put.ignore_value &&
         !put.ignore_lease && (!put.ttl || engine::IsValidTtl(*put.ttl));
}
bool IsPlain(const DeleteRangeRequest& erase) {
  return !erase.range.key.empty() && !erase.prev_kv;
}

uint64_t BodyBytes(const PutRequest& put) {
  return wire::NonEmptySize(put.key) + wire::NonEmptySize(put.value) +
         wire::NonZeroSize(put.lease.value()) +
         (put.ttl ? kTtlTagBytes + VarintSize(put.ttl->count()) : 0);
}
uint64_t BodyBytes(const DeleteRangeRequest& erase) {
  return wire::NonEmptySize(erase.range.key) +
         wire::NonEmptySize(erase.range.end);
}

char* StoreBody(char* out, const PutRequest& put) {
  out = wire::StoreNonEmpty(out, LoggedPut::kKeyFieldNumber, put.key);
  out = wire::StoreNonEmpty(out, LoggedPut::kValueFieldNumber, put.value);
  out =
      wire::StoreNonZero(out, LoggedPut::kLeaseFieldNumber, put.lease.value());
  if (!put.ttl.has_value()) return out;
  return wire::StoreNonZero(out, engine::kTtlField, put.ttl->count());
}
char* StoreBody(char* out, const DeleteRangeRequest& erase) {
  out =
      wire::StoreNonEmpty(out, LoggedDelete::kKeyFieldNumber, erase.range.key);
  return wire::StoreNonEmpty(out, LoggedDelete::kRangeEndFieldNumber,
                             erase.range.end);
}

template <typename Request>
char* StoreOp(char* out, uint32_t field, const Request& request) {
  const uint64_t bytes = BodyBytes(request);
  out = wire::StoreLength(out, etcdserverpb::TxnRequest::kSuccessFieldNumber,
                          wire::BytesSize(bytes));
  return StoreBody(wire::StoreLength(out, field, bytes), request);
}

char* StoreBody(char* out, const TxnRequest& batch) {
  for (const Op& op : batch.success) {
    const auto* const put = std::get_if<PutRequest>(&op);
    out = put != nullptr
              ? StoreOp(out, LoggedOp::kRequestPutFieldNumber, *put)
              : StoreOp(out, LoggedOp::kRequestDeleteRangeFieldNumber,
                        std::get<DeleteRangeRequest>(op));
  }
  return out;
}

// True proves that the keys differ. Gives up on keys that collide too often.
bool HaveDistinctHashes(std::span<const std::string_view> keys) {
  constexpr size_t kProbesMax = 64;
  if (keys.size() < 2) return true;
  std::vector<size_t> slots(std::bit_ceil(4 * keys.size()));  // 0: free
  for (const std::string_view key : keys) {
    const size_t hash = std::hash<std::string_view>()(key);
    for (size_t probe = 0;; ++probe) {
      size_t& slot = slots[(hash + probe) & (slots.size() - 1)];
      if (slot == hash || probe == kProbesMax) return false;
      if (slot != 0) continue;
      slot = hash;
      break;
    }
  }
  return true;
}

}  // namespace

PlainWrite::PlainWrite(const PutRequest& put, std::string_view by)
    : put_(&put),
      by_(by),
      is_plain_(IsPlain(put)),
      body_bytes_(BodyBytes(put) + AuthorBytes(by)) {
  Count(put);
}

PlainWrite::PlainWrite(const DeleteRangeRequest& erase, std::string_view by)
    : erase_(&erase),
      by_(by),
      is_plain_(IsPlain(erase)),
      body_bytes_(BodyBytes(erase) + AuthorBytes(by)) {}

PlainWrite::PlainWrite(const TxnRequest& batch, uint64_t max_ops,
                       std::string_view by)
    : batch_(&batch), by_(by), body_bytes_(AuthorBytes(by)) {
  if (!batch.compare.empty() || !batch.failure.empty() ||
      batch.success.size() > max_ops) {
    return;
  }
  batch_keys_.reserve(batch.success.size());
  for (const Op& op : batch.success) {
    if (!AddToBatch(op)) return;
  }
  is_plain_ = HaveDistinctHashes(batch_keys_);
}

void PlainWrite::Count(const PutRequest& put) {
  ++puts_;
  quota_cost_ += kPutOverhead + put.key.size() + put.value.size();
}

bool PlainWrite::AddToBatch(const Op& op) {
  if (const auto* const put = std::get_if<PutRequest>(&op)) {
    Count(*put);
    batch_keys_.push_back(put->key);
    body_bytes_ += wire::BytesSize(wire::BytesSize(BodyBytes(*put)));
    return IsPlain(*put);
  }
  const auto* const erase = std::get_if<DeleteRangeRequest>(&op);
  if (erase == nullptr) return false;
  batch_keys_.push_back(erase->range.key);
  body_bytes_ += wire::BytesSize(wire::BytesSize(BodyBytes(*erase)));
  return IsPlain(*erase) && erase->range.single();
}

uint64_t PlainWrite::EncodedBytes(const Header& header) const {
  // The header's tag takes a second byte.
  return wire::BytesSize(body_bytes_) + 1 +
         wire::BytesSize(HeaderBytes(header));
}

void PlainWrite::Encode(const Header& header, std::string* out) const {
  out->resize(EncodedBytes(header));
  const auto store = [&](uint32_t field, const auto& request) {
    return StoreBody(wire::StoreLength(out->data(), field, body_bytes_),
                     request);
  };
  char* at = nullptr;
  if (put_ != nullptr) {
    at = store(LoggedRequest::kPutFieldNumber, *put_);
  } else if (erase_ != nullptr) {
    at = store(LoggedRequest::kDeleteRangeFieldNumber, *erase_);
  } else {
    at = store(LoggedRequest::kTxnFieldNumber, *batch_);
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
