#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"

namespace strata::node {

// Estimates the history of each folder from a bounded sample: it divides the
// revisions since the last compaction into equal spans, and reads the first few
// of each. A short history is read completely.
//
// Used by one thread at a time. Holds nothing of the store between steps.
class HistorySample {
 public:
  // Overwritten and deleted values, and deletions.
  struct Size {
    double rows = 0;
    double bytes = 0;  // of keys and values
  };

  // `store` must outlive this object.
  explicit HistorySample(const engine::Store* store, int64_t spans = 4096);

  // Does a bounded amount of work. Returns true when finished.
  StatusOr<bool> Step();

  Size SizeOf(std::string_view prefix) const;
  // At most `max` prefixes, without those whose history is all under a longer
  // one. A key outside any folder is listed if it has a tenth of the history.
  std::vector<std::string> Largest(size_t max) const;
  bool estimated() const { return estimated_; }

 private:
  // Returns the work that it has done.
  StatusOr<size_t> ReadSpan(Revision from, Revision end);
  Status Visit(const engine::Change& change, double weight);
  void Add(std::string_view key, size_t bytes, double weight);
  void ForgetSmallest();

  const engine::Store* const store_;
  const Revision compacted_;
  const Revision newest_;
  Revision next_;
  int64_t span_ = 0;        // in revisions
  size_t max_changes_ = 0;  // visited in one span
  bool estimated_ = false;
  std::map<std::string, Size, std::less<>> sizes_;
};

}  // namespace strata::node
