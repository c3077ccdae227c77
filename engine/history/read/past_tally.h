#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/history/keep_requests.h"
#include "engine/history/policy.h"
#include "engine/key_value.h"
#include "strata/erase.h"

namespace strata::engine {

class PastReader;    // engine/history/read/past_reader.h
class PinnedReader;  // engine/store/pinned_reader.h

inline KeyBounds SpanOf(const PurgedName& purged) {
  return purged.is_prefix ? KeyBounds::OfPrefix(purged.name)
                          : KeyBounds::OfKey(purged.name);
}

// Counts what a purge at the revision `at` would remove, in slices. Used by one
// thread at a time.
class PastTally {
 public:
  // REQUIRES: NamesOf has returned `names`
  PastTally(std::vector<PurgedName> names, Revision at)
      : names_(std::move(names)), at_(at), rest_(SpanOf(names_.front())) {}

  // The counts are exact after the last step.
  Status Step(const PinnedReader& reader);
  const PurgeCounts& counts() const { return counts_; }
  // The purge removes no change after this revision.
  Revision last_removed() const { return counts_.exact ? last_removed_ : at_; }

 private:
  Status CountKey(PastReader* past);
  void EndName(const PastReader& past);

  const std::vector<PurgedName> names_;
  const Revision at_;
  PurgeCounts counts_;
  Revision last_removed_;

  size_t name_ = 0;
  // The keys of names_[name_], a purged key or prefix, that have not been
  // listed yet.
  KeyBounds rest_;
  // The keys that have been listed, but not counted.
  std::set<std::string> keys_;
  // If a step has ended in the middle of the first key of `keys_`, the count
  // continues with this change.
  std::optional<ChangeId> next_;
  bool name_has_past_ = false;
  bool key_has_past_ = false;
};

}  // namespace strata::engine
