#ifndef STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_
#define STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/requests.h"

namespace strata::engine {

// Reads one revision in key order, in either direction, a page at a time. A
// page is a verified copy, so between pages the cursor holds nothing of the
// store: it delays no flush or shrink, and may outlive the store. Each page
// costs one search of the index, plus time proportional to its size.
//
// Used by one thread at a time.
class RangeCursor {
 public:
  // A page has at most this many keys and bytes, but at least one key. It is
  // small enough to stay in the CPU cache until the caller has read it.
  static constexpr int64_t kPageKeys = 512;
  static constexpr size_t kPageBytes = 256 << 10;

  // PinnedReader::Range of a reader that holds the cursor's revision.
  using Source = std::function<StatusOr<RangeResult>(const RangeRequest&)>;

  RangeCursor(Revision revision, bool keys_only)
      : revision_(revision), keys_only_(keys_only) {}

  // Makes the next page short, as after a seek few keys may be wanted. Later
  // pages grow.
  void Restart() { limit_ = kFirstPageKeys; }

  // Replaces `*page` with the first keys of `range` in ascending order or, with
  // `reverse`, its last keys in descending order. Returns whether the range has
  // more. The bytes are valid until the next Read has used `range`, which may
  // point into them. Errors are those of `source`.
  StatusOr<bool> Read(const Source& source, const KeyRange& range, bool reverse,
                      std::vector<KeyValue>* page);

  size_t memory_bytes() const { return bytes_.capacity(); }

 private:
  static constexpr int64_t kFirstPageKeys = 8;
  static constexpr int64_t kGrowth = 4;

  const Revision revision_;
  const bool keys_only_;
  int64_t limit_ = kFirstPageKeys;  // of the next page
  std::vector<char> bytes_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_
