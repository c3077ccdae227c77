#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/history/read/past_keys.h"
#include "engine/requests.h"

// Gets, ranges and views at revisions that may be compacted, but kept.
namespace strata::engine {

class PinnedReader;  // engine/store/pinned_reader.h

// A range with etcd's limits, filters and sorting, in steps of bounded work.
// Holds nothing of the store between them. Used by one thread at a time.
class PastRange {
 public:
  // Is called before each row is copied, with the size that all rows will then
  // have. An error ends the read.
  using Charge = std::function<Status(uint64_t bytes, uint64_t keys)>;

  // Copies the keys. REQUIRES: the request has a revision and a key
  explicit PastRange(const RangeRequest& request, Charge charge = nullptr);

  // Returns true when the result is complete.
  StatusOr<bool> Step(const PinnedReader& reader);
  // Owns its bytes. Call once.
  RangeResult Take();

 private:
  bool sorts() const;
  Status Add(KeyValue kv);
  // Sorts the rows, and drops those beyond the limits. The limit of bytes
  // applies only with `is_final`, which means that no later row can sort before
  // these.
  void SortAndCut(bool is_final);

  RangeRequest request_;
  const std::string single_;  // the key, unless it is a range
  const Charge charge_;
  PastKeys keys_;
  std::vector<std::string> rows_;
  // The number of records that the request's filters have rejected.
  size_t filtered_ = 0;
  uint64_t bytes_ = 0;
  RangeResult result_;
};

// Like the methods of `reader`, and also for kept revisions.
StatusOr<RangeResult> ReadPastRange(const PinnedReader& reader,
                                    const RangeRequest& request);
StatusOr<std::optional<Timestamp>> ReadPastDeadline(const PinnedReader& reader,
                                                    std::string_view key,
                                                    Revision revision);
// Reads the deadlines of many keys, with a bounded amount of work in each call.
// It continues after the keys that `deadlines` already has, and appends at
// least one result.
Status ReadPastDeadlines(const PinnedReader& reader,
                         std::span<const std::string_view> keys,
                         Revision revision,
                         std::vector<std::optional<Timestamp>>* deadlines);

// Returns OK if at least one key can be read at `revision`.
Status CheckViewRevision(const PinnedReader& reader, Revision revision);

}  // namespace strata::engine
