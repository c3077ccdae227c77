#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/requests.h"

namespace strata {

// Adds a prefix to the keys of requests. Results borrow from this object and
// from the request. An empty key stays empty, so that the store returns its
// usual error. Create one per call.
class AddPrefix {
 public:
  explicit AddPrefix(std::string_view prefix) : prefix_(prefix) {}
  AddPrefix(const AddPrefix&) = delete;
  AddPrefix& operator=(const AddPrefix&) = delete;

  std::string_view operator()(std::string_view key);
  // An open-ended range stops at the end of the prefix.
  KeyRange operator()(const KeyRange& range);
  RangeRequest operator()(RangeRequest request);
  PutRequest operator()(PutRequest request);
  DeleteRangeRequest operator()(DeleteRangeRequest request);
  TxnRequest operator()(const TxnRequest& request);
  // For a watch an empty key is the smallest.
  WatchRequest operator()(WatchRequest request);

 private:
  Op Add(const Op& op);
  std::string_view Keep(std::string bytes) {
    return strings_.emplace_back(std::move(bytes));
  }

  const std::string_view prefix_;
  std::deque<std::string> strings_;  // a deque keeps addresses stable
};

// Strip the first `size` bytes from the keys of a result, which requires a
// copy. DataLoss if a key is not longer than that.
StatusOr<RangeResult> CutPrefix(size_t size, RangeResult result);
StatusOr<PutResult> CutPrefix(size_t size, PutResult result);
StatusOr<DeleteRangeResult> CutPrefix(size_t size, DeleteRangeResult result);
StatusOr<TxnResult> CutPrefix(size_t size, TxnResult result);

}  // namespace strata
