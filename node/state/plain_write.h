#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "engine/requests.h"
#include "engine/store/plain_ops.h"

namespace strata::node {

// When the log is synced for a write.
enum class SyncTime {
  kNow,    // before the write is applied
  kLater,  // after it, with one sync for a group of writes
  kUsual,  // as the durability mode does for writes that need no sync
};

// A put, a delete, or a batch of them, that has no condition and returns no
// key-value. It is logged and applied from the caller's bytes, without a
// protobuf message. Borrows the request and its author, `by`.
class PlainWrite {
 public:
  struct Result {
    Revision revision = {};
    int64_t deleted = 0;  // of a batch, 1 if it has changed anything
  };

  struct Header {
    uint64_t id = 0;
    int64_t time_micros = 0;  // not 0
    Revision before = {};     // of the store; not 0
  };

  // A shorter batch takes little memory as a message.
  static constexpr uint64_t kLargeBatchBytes = 16 << 10;

  explicit PlainWrite(const PutRequest& put, std::string_view by = {});
  explicit PlainWrite(const DeleteRangeRequest& erase,
                      std::string_view by = {});
  // `ops` is as for Store::Write, except that an operation may be invalid.
  static PlainWrite Batch(std::string_view ops, std::string_view by = {});

  // Sets the request's field ID, by which an ApplyHook knows it.
  void set_call(uint64_t call) { call_ = call; }

  // True only for a request that validate.h accepts, given enough operations.
  // Otherwise the request must be validated and proposed as a message.
  bool is_plain() const { return is_plain_; }

  // Whether readers of the log apply it without a message too (Outline). A
  // put that keeps its lease needs its key, and only Store::Txn finds in time
  // that an earlier operation deletes it.
  bool stays_encoded() const {
    return is_plain_ && ops_.size() >= kLargeBatchBytes &&
           !keeps_lease_after_delete_;
  }

  bool is_batch() const { return is_batch_; }
  const engine::PlainOp& op() const { return op_; }  // unless it is a batch
  std::string_view ops() const { return ops_; }      // of a batch

  std::string_view by() const { return by_; }
  uint64_t call() const { return call_; }
  uint64_t body_bytes() const { return body_bytes_; }
  uint64_t operations() const { return operations_; }
  int64_t puts() const { return puts_; }
  bool deletes_ranges() const { return deletes_ranges_; }
  uint64_t quota_cost() const { return quota_cost_; }  // as QuotaCost

  // The InternalRaftRequest, byte for byte as protobuf encodes it. Encode
  // overwrites `out`.
  uint64_t EncodedBytes(const Header& header) const;
  void Encode(const Header& header, std::string* out) const;

 private:
  PlainWrite() = default;
  PlainWrite(const engine::PlainOp& op, std::string_view by);
  void Count(const engine::PlainOp& op);

  engine::PlainOp op_;
  std::string_view ops_;
  std::string_view by_;
  bool is_batch_ = false;
  bool is_plain_ = true;
  bool deletes_ranges_ = false;
  bool keeps_lease_after_delete_ = false;
  uint64_t call_ = 0;
  uint64_t body_bytes_ = 0;  // of the encoded put, delete or transaction
  uint64_t operations_ = 0;
  int64_t puts_ = 0;
  uint64_t quota_cost_ = 0;
};

}  // namespace strata::node
