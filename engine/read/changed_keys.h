#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/key_value.h"
#include "engine/requests.h"

namespace strata::engine {

struct Keyspace;   // engine/read/keyspace.h
struct ReadState;  // engine/index/memtable.h

// Lists, in key order, the keys of a range that have a change in the revisions
// (after, until]. There are two ways, and which is cheaper is not known:
//
//   walk  the range in the index. It skips the subtrees that have not changed
//         since `after`, but not those that have changed only after `until`.
//   scan  all changes of these revisions, and keep the smallest keys that fit.
//
// So they race. The scan gets as much work as the walk has wasted on unchanged
// keys. A finished scan lists its keys and moves the walk past them, and the
// race begins again. The total is within a constant factor of the cheaper way.
//
// Invariant: each changed key before `resume_` has been listed, once.
//
// Used by one thread at a time. The caller holds `after` against compaction
// (HistoryPins). Between calls it holds nothing of the store.
class ChangedKeys {
 public:
  // Copies `range`. Holds about `max_bytes` of keys.
  ChangedKeys(const Keyspace* keyspace, const KeyRange& range, Revision after,
              Revision until, size_t max_bytes);

  // Does a bounded amount of work, and returns it in RangeScan's units.
  // REQUIRES: !ready() && !done()
  StatusOr<size_t> Search();
  // Like Search, but only moves past some keys that exist at neither revision.
  // They are not listed.
  StatusOr<size_t> SkipAbsent();

  bool ready() const { return !listed_.empty(); }
  // REQUIRES: ready()
  std::string Take();
  bool done() const { return !ready() && !resume_.has_value(); }
  // No smaller key will be listed. REQUIRES: !done()
  const std::string& position() const {
    return ready() ? *listed_.begin() : *resume_;
  }
  size_t memory_bytes() const { return listed_bytes_ + scan_.bytes; }

 private:
  using Keys = std::set<std::string, std::less<>>;
  struct Walked;
  struct Scan {
    ChangeId next = {};
    int64_t work = 0;
    // Has all keys so far that are before `cutoff`, unless the walk was there.
    Keys keys = {};
    size_t bytes = 0;
    std::optional<std::string> cutoff = {};
  };

  bool BeforeEnd(std::string_view key) const {
    return end_.empty() || key < end_;
  }
  StatusOr<size_t> WalkSome();
  StatusOr<Walked> Walk() const;
  StatusOr<std::optional<std::string>> NextExisting(Revision at,
                                                    size_t* work) const;
  StatusOr<size_t> ScanSome();
  Status ScanStored(const ReadState& state, size_t* work);
  Status ScanMemtables(const ReadState& state, size_t* work);
  Status AddScanned(std::string_view row, size_t* work);
  void FinishScan();

  const Keyspace* const keyspace_;
  const std::string end_;  // empty: no bound
  const Revision after_;
  const Revision until_;
  const size_t max_bytes_;

  std::optional<std::string> resume_;  // unset at the end of the range
  Keys listed_;
  size_t listed_bytes_ = 0;
  Scan scan_;
  int64_t credit_;  // the work that the scan may do
};

}  // namespace strata::engine
