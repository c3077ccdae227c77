#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store.h"
#include "node/limits/load/deferred_reads.h"
#include "node/limits/load/overdue_keys.h"

namespace strata::node {

// The reads that make up the response of a transaction: its ranges and
// previous key-values. They run in steps, and report the size of the response
// before any of it is built. A lone range, put or delete is a transaction of
// one operation (AsTxn).
//
// Used by one thread at a time. The bytes that the request borrows must outlive
// it, and it must be destroyed before the store.
class TxnReads {
 public:
  enum class Purpose {
    kRange,     // one range, at the store's newest revision
    kReadOnly,  // a transaction of ranges, at one revision
    // A transaction that writes, before it is proposed: fails as applying it
    // now would, and estimates the size of its response. There is no result.
    kPreview,
  };

  // With `hide_until`, the compares and the ranges that name no revision leave
  // out the keys whose deadlines are not later. It is not for kPreview.
  TxnReads(const engine::Store& store, TxnRequest request, Purpose purpose,
           std::optional<Timestamp> hide_until = std::nullopt);
  // Completes the result of `request`, which has been applied. Each read sees
  // the store as it was at its place in the transaction.
  TxnReads(TxnRequest request, DeferredResult applied);

  // Does about `work` units (see RangeScan). Returns true when all is read.
  StatusOr<bool> Step(size_t work);

  // The size of the serialized response so far, rounded up; its key-values; and
  // the memory that this object holds.
  uint64_t response_bytes() const;
  uint64_t response_keys() const;
  uint64_t memory_bytes() const;

  // REQUIRES: Step has returned true
  TxnResult Take();

 private:
  struct Branching {
    const TxnRequest* request;
    TxnResult* result;
    size_t next_compare = 0;
  };
  struct Read {
    RangeRequest request;
    RangeResult* result;
    uint32_t changes;  // that the transaction made before it
  };

  // Evaluates compares until every branch on the path is chosen.
  StatusOr<bool> ChooseBranches(size_t* work);
  // Returns whether `compare` holds, or nothing if `*work` is used up first.
  StatusOr<std::optional<bool>> StepCompare(const Compare& compare,
                                            size_t* work);
  StatusOr<bool> StepRead(const Read& read, size_t* work);
  void AddEmptyResponses(const Branching& txn, bool succeeded);
  // Lists the reads on the path, in order.
  void Plan(const TxnRequest& txn, TxnResult* result);
  void PlanRead(const RangeRequest& request, RangeResult* result);
  void PreviewPut(const PutRequest& put);
  void PreviewRead(const RangeRequest& request);
  std::unique_ptr<engine::RangeScan> Begin(const Read& read) const;
  void Finish(const Read& read);

  const TxnRequest request_;
  const std::optional<Purpose> purpose_;        // empty: it has been applied
  const engine::Store* const store_ = nullptr;  // unless it has been applied
  const std::optional<Timestamp> hide_until_;
  std::shared_ptr<const engine::PinnedReader> reader_;
  TxnResult result_;

  std::deque<Branching> branching_;
  std::unique_ptr<engine::CompareScan> compare_;
  std::optional<OverdueKeys> overdue_;  // of the current compare or read

  bool planned_ = false;
  // The first error of a put and of a range; etcd reports the former first.
  Status put_error_;
  Status range_error_;
  uint32_t changes_ = 0;
  // For kPreview: the writes planned so far.
  std::vector<const PutRequest*> puts_;
  std::vector<KeyRange> deletes_;

  std::vector<Read> reads_;
  size_t next_read_ = 0;
  std::unique_ptr<engine::RangeScan> scan_;
  // Totals without scan_.
  uint64_t bytes_ = 0;
  uint64_t keys_ = 0;
  uint64_t memory_bytes_ = 0;
};

}  // namespace strata::node
