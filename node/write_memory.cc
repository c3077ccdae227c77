#include "node/write_memory.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/host/memory_reserve.h"
#include "base/memory.h"
#include "base/shortage.h"
#include "engine/key_value.h"
#include "engine/read/range.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/write_cost.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/convert.h"

namespace strata::node {
namespace {

// An operation of a message needs this for itself, its request and its result.
constexpr uint64_t kBytesPerOperation = 640;
// For a key of a deleted range that is held in memory until it is flushed.
constexpr uint64_t kBytesPerKeyOfRange = 384;
// The keys that a revision deletes one by one need not be counted.
static_assert(engine::kEagerDeletesMax * kBytesPerKeyOfRange <
              kMemoryReserveBytes);
// A flush needs this multiple of its memtable, which is allocated already.
constexpr uint64_t kFlushPerMemtableByte = 2;
// This many keys at each end of a range stand for the size of all its keys.
constexpr int64_t kSampledKeys = 16;

// HasMemoryFor notices only a limit of the process, such as RLIMIT_DATA. A
// container or the machine would grant the memory, and kill the process later.
bool CanGet(uint64_t bytes) {
  const uint64_t free = ObtainableMemoryBytes();  // 0 without /proc
  return (free == 0 || bytes <= free) && HasMemoryFor(bytes);
}

}  // namespace

// An estimate of the memory that one write takes until it is flushed.
class WriteMemory::Need {
 public:
  explicit Need(const WriteMemory* owner) : owner_(owner) {}

  void AddMessage(uint64_t bytes, uint64_t operations) {
    bytes_ += kCopiesOfBytes * bytes + kBytesPerOperation * operations;
  }
  // The log's entry is the only copy outside the engine.
  void AddEncoded(uint64_t bytes, uint64_t operations) {
    bytes_ += (1 + engine::kCopiesOfLargeBatch) * bytes +
              engine::kBytesPerBatchOperation * operations;
  }

  // A read that fails adds nothing, because the write will meet the same error.
  void AddDelete(const DeleteRangeRequest& erase) {
    const KeyRange& range = erase.range;
    if (range.single()) return;
    if (owner_->bounds_deletes_ && !erase.prev_kv) {
      bytes_ += engine::kFewDeletes * kBytesPerKeyOfRange;
      return;
    }
    const std::shared_ptr<engine::PinnedReader> reader = owner_->store_->Pin();
    const auto all = Read(*reader, {.range = range, .count_only = true});
    if (!all.ok()) return;
    const auto count = static_cast<uint64_t>(all->count);
    bytes_ += count * kBytesPerKeyOfRange;
    if (all->count > 2 * kSampledKeys)
      bytes_ += count * kCopiesOfBytes * MeanKeyBytes(*reader, range);
  }

  // Either branch may be taken.
  void AddTxn(const etcdserverpb::TxnRequest& txn) {
    Need success(owner_), failure(owner_);
    success.AddBranch(txn.success());
    failure.AddBranch(txn.failure());
    bytes_ += std::max(success.bytes_, failure.bytes_);
  }

  uint64_t bytes() const { return bytes_; }
  bool is_small() const { return bytes_ <= kMemoryReserveBytes; }

 private:
  void AddBranch(
      const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& ops) {
    AddMessage(/*bytes=*/0, ops.size());
    for (const etcdserverpb::RequestOp& op : ops) {
      if (op.has_request_txn()) AddTxn(op.request_txn());
      if (op.has_request_delete_range())
        AddDelete(FromProto(op.request_delete_range()));
    }
  }

  static uint64_t MeanKeyBytes(const engine::PinnedReader& reader,
                               const KeyRange& range) {
    uint64_t bytes = 0;
    for (const SortOrder order : {SortOrder::kNone, SortOrder::kDescend}) {
      const auto sample = Read(reader, {.range = range,
                                        .limit = kSampledKeys,
                                        .sort_order = order,
                                        .keys_only = true,
                                        .uncounted = true});
      if (!sample.ok()) continue;
      for (const std::string_view row : sample->kvs) {
        const StatusOr<KeyValue> kv = engine::DecodeKeyValue(row);
        if (kv.ok()) bytes += kv->key.size();
      }
    }
    return bytes / (2 * kSampledKeys);
  }

  // Unlike Store::Range, it does not count as a read in the statistics.
  static StatusOr<RangeResult> Read(const engine::PinnedReader& reader,
                                    const RangeRequest& request) {
    return engine::ReadRange(*reader.keyspace(), request, std::nullopt);
  }

  const WriteMemory* owner_;
  uint64_t bytes_ = 0;
};

Status WriteMemory::Check(const PlainWrite& write) const {
  Need need(this);
  if (write.stays_encoded()) {
    need.AddEncoded(write.EncodedBytes({}), write.operations());
  } else {
    need.AddMessage(write.EncodedBytes({}), write.operations());
  }
  if (write.deletes_ranges()) {
    engine::PlainOp op = write.op();
    if (!write.is_batch()) need.AddDelete({.range = op.range()});
    for (std::string_view ops = write.ops(); engine::ConsumeOp(&ops, &op);) {
      need.AddDelete({.range = op.range()});
    }
  }
  return need.is_small() ? Status::Ok() : Check(need, *admitted_bytes_);
}

Status WriteMemory::Admit(Proposal* proposal) const {
  const etcdserverpb::InternalRaftRequest& request = *proposal->request;
  Need need(this);
  need.AddMessage(proposal->bytes, /*operations=*/0);
  if (request.has_txn()) need.AddTxn(request.txn());
  if (request.has_delete_range())
    need.AddDelete(FromProto(request.delete_range()));
  if (need.is_small()) return Status::Ok();
  proposal->reply =
      [admitted = admitted_bytes_, bytes = need.bytes(),
       reply = std::move(proposal->reply)](StatusOr<ApplyResult> result) {
        *admitted -= bytes;
        reply(std::move(result));
      };
  return Check(need, admitted_bytes_->fetch_add(need.bytes()));
}

Status WriteMemory::Check(const Need& need, uint64_t admitted_bytes) const {
  const uint64_t earlier =
      admitted_bytes + kFlushPerMemtableByte * store_->memtable_bytes();
  if (CanGet(need.bytes() + earlier)) return Status::Ok();
  return ShortageError(
             Format("the write needs about {} MiB of memory, which "
                    "the process does not have now; nothing was written",
                    need.bytes() >> 20))
      .WithHint(
          "write or delete less at a time, or give the process more memory");
}

}  // namespace strata::node
