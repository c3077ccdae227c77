#ifndef STRATA_ENGINE_KEEP_READ_PAST_KEYS_H_
#define STRATA_ENGINE_KEEP_READ_PAST_KEYS_H_

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "engine/keep/policy.h"
#include "engine/key_value.h"

namespace strata::engine {

namespace keep {
struct KeyPage;  // engine/keep/version_reader.h
}  // namespace keep
class PastReader;  // engine/keep/read/past_reader.h

// Reads the records of a span at a kept revision, in either order of their
// keys. The index has the keys that still exist. There are two ways to those
// that were deleted since: walk the span's versions, or search the journal for
// deletes of keys that are older than the revision. The search gets the work
// that the walk has wasted, and replaces it once it is complete. So 100 jobs
// are listed without reading the million that came before and after.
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
  // Returns whether `deleted_` is complete.
  StatusOr<bool> Search(PastReader* past);
  Status List(PastReader* past, bool walks, keep::KeyPage* page);
  StatusOr<keep::KeyPage> NextPage(PastReader* past, size_t count, bool walks);

  KeyBounds rest_;
  const Revision at_;
  const bool reverse_;
  size_t missed_ = 0;     // records that earlier calls should have found
  bool crowded_ = false;  // the versions have far more keys than the index

  bool searches_ = false;
  int64_t credit_ = 0;
  Revision searched_;
  std::set<std::string, std::less<>> deleted_;
  size_t deleted_bytes_ = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_READ_PAST_KEYS_H_
