#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/history/blocks.h"
#include "engine/history/row_cursor.h"

namespace strata::engine::keep {

// Collects the first keys of a span from several sources, such as the index and
// each run. Each source adds its keys in the order of HeadOf, and may lower the
// span's end to bound its work. Once all sources have been read, `keys` has
// every key of the remaining span.
struct KeyPage {
  // Whether this key, or a later key of the same source, may belong to the
  // page.
  bool Wants(std::string_view key) const { return span.EndsAfter(HeadOf(key)); }
  void Add(std::string_view key,
           std::shared_ptr<const Version> version = nullptr);
  // REQUIRES: span.begin < end
  void EndAt(std::string_view end);

  KeyBounds span;
  size_t max = SIZE_MAX;
  // A run ends the page once it has taken this much work without a result.
  size_t patience = SIZE_MAX;
  // Whether a run has ended the page early, because it used up `patience`
  // without finding a key.
  bool sparse = false;
  // Each key has the version through which it was found, or null. The pointer
  // keeps the version's block in memory.
  std::map<std::string, std::shared_ptr<const Version>, std::less<>> keys = {};
};

// Reads the versions of all runs. It remembers the last block of each, and a
// version is valid until the next call. It knows nothing of floors and purges.
// Used by one thread; the arguments outlive it.
class VersionReader {
 public:
  VersionReader(RowCursor row, std::span<const Run> runs)
      : row_(std::move(row)), runs_(runs), blocks_(runs.size()) {}

  // Returns the version that was current after the change `at`. If there is
  // none, returns a version that a delete in the same revision has ended, or
  // null.
  StatusOr<const Version*> Find(std::string_view key, ChangeId at);
  // Visits the versions of `key` that began at or before `from`, the newest
  // first, while `visit` returns true.
  Status ForEach(std::string_view key, ChangeId from,
                 const std::function<bool(const Version&)>& visit);

  // Adds the keys that had a version at any moment from the end of revision
  // `low` to the end of `high`.
  Status List(Revision low, Revision high, KeyPage* page);
  // Chooses where a reverse read begins its next page. Returns a key so late in
  // `keys` that each run has at most a block or two from there to the end of
  // `keys`. Returns keys.begin if the whole range is that small. It
  // decompresses nothing.
  StatusOr<std::string> LastBlockHead(const KeyBounds& keys);

  // The cost of this reader's calls so far, by which callers bound a step.
  // Skipping one row costs about one unit.
  size_t work() const { return work_; }

 private:
  // Returns the newest version of `key` in one run that began at or before
  // `at`. It may return null instead of a version that ended before `ended`.
  StatusOr<const Version*> Seek(size_t run, std::string_view key, ChangeId at,
                                Revision ended);
  Status ListRun(size_t run, Revision low, Revision high, KeyPage* page);
  // Adds the keys of the cursor's block. Returns the number of versions that
  // matched.
  StatusOr<size_t> ListBlock(Revision low, Revision high, KeyPage* page);
  StatusOr<std::string> LastRow(const std::string& begin,
                                const std::string& end);

  RowCursor row_;
  const std::span<const Run> runs_;
  std::vector<std::shared_ptr<const Block<Version>>> blocks_;
  size_t work_ = 0;
};

}  // namespace strata::engine::keep
