#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "engine/history/policy.h"
#include "engine/key_value.h"

namespace strata::engine {

namespace keep {
struct KeyPage;  // engine/history/version_reader.h
}  // namespace keep
class PastReader;  // engine/history/read/past_reader.h

// Reads the records of a span at a kept revision, in either order of their
// keys. The index has the keys that still exist. There are two ways to find the
// keys that were deleted since: walk through the span's versions, or search the
// journal for deletes of keys that existed at the revision.
//
// The read begins with the walk. Whenever the walk finds little, the search may
// spend as much work as the walk has wasted. Once the search is complete, it
// replaces the walk. So the 100 jobs of one moment are listed without reading
// the million jobs that came before and after.
//
// Holds nothing of the store between calls. Used by one thread at a time.
class PastKeys {
 public:
  PastKeys(KeyBounds keys, Revision at, bool reverse)
      : rest_(std::move(keys)), at_(at), reverse_(reverse), searched_(at) {}

  // Visits about the next `count` records, or fewer to bound its work. The read
  // is done if `visit` returns false.
  using Visit = std::function<StatusOr<bool>(const KeyValue& kv)>;
  Status ReadSome(PastReader* past, size_t count, const Visit& visit);
  bool done() const { return rest_.empty(); }

 private:
  // Continues to search the journal for deleted keys, until the search has used
  // up the work that `credit_` allows. Returns whether `deleted_` is complete.
  StatusOr<bool> Search(PastReader* past);
  Status List(PastReader* past, bool walks, keep::KeyPage* page);
  StatusOr<keep::KeyPage> NextPage(PastReader* past, size_t count, bool walks);

  KeyBounds rest_;
  const Revision at_;
  const bool reverse_;
  // How many fewer records the earlier calls have found than they were asked
  // for. The next page of keys is that much larger.
  size_t missed_ = 0;
  // Is set in a reverse read once the kept versions turn out to have far more
  // keys than the index. Later pages then cover a smaller key range.
  bool crowded_ = false;

  // The state of the search of the journal for deleted keys. `credit_` is the
  // work that it may still spend, and `searched_` is the last revision that it
  // has scanned.
  bool searches_ = false;
  int64_t credit_ = 0;
  Revision searched_;
  std::set<std::string, std::less<>> deleted_;
  size_t deleted_bytes_ = 0;
};

}  // namespace strata::engine
