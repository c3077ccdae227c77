#ifndef STRATA_ENGINE_STORE_PAST_RANGE_H_
#define STRATA_ENGINE_STORE_PAST_RANGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/keep/policy.h"
#include "engine/requests.h"

// Gets, ranges and views at revisions that may be compacted, but kept.
namespace strata::engine {

class PinnedReader;  // engine/store/pinned_reader.h

// A range with etcd's limits, filters and sorting, in steps of bounded work.
// Holds nothing of the store between them. Used by one thread at a time.
class PastRange {
 public:
  // Copies the keys. REQUIRES: the request has a revision and a key
  explicit PastRange(const RangeRequest& request);

  // Returns true when the result is complete.
  StatusOr<bool> Step(const PinnedReader& reader);
  uint64_t bytes() const { return bytes_; }
  uint64_t keys() const { return rows_.size(); }
  // Owns its bytes. Call once.
  RangeResult Take();

 private:
  bool sorts() const;
  void Add(KeyValue kv);
  // The limit of bytes applies only if no later row can precede these.
  void SortAndCut(bool is_final);

  RangeRequest request_;
  const bool single_;
  keep::KeySpan rest_;
  std::vector<std::string> rows_;
  uint64_t bytes_ = 0;
  RangeResult result_;
};

// Like the methods of `reader`, and also for kept revisions.
StatusOr<RangeResult> ReadPastRange(const PinnedReader& reader,
                                    const RangeRequest& request);
StatusOr<std::optional<Timestamp>> ReadPastDeadline(const PinnedReader& reader,
                                                    std::string_view key,
                                                    Revision revision);

// OK if any key can be read at `revision`.
Status CheckViewRevision(const PinnedReader& reader, Revision revision);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_PAST_RANGE_H_
