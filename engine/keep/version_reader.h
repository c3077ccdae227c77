#ifndef STRATA_ENGINE_KEEP_VERSION_READER_H_
#define STRATA_ENGINE_KEEP_VERSION_READER_H_

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/keep/blocks.h"
#include "engine/keep/row_cursor.h"

namespace strata::engine::keep {

// Collects the first keys of a span from several sources, each in the order of
// HeadOf. Any of them may lower the span's end. When all have been read, `keys`
// has every key of the span that remains.
struct KeyPage {
  // Whether this key, or a later one of its source, may belong here.
  bool Wants(std::string_view key) const { return span.EndsAfter(HeadOf(key)); }
  void Add(std::string_view key,
           std::shared_ptr<const Version> version = nullptr);
  // REQUIRES: span.begin < end
  void EndAt(std::string_view end);

  KeyBounds span;
  size_t max = SIZE_MAX;
  // A run ends the page once it has taken this much work without a result.
  size_t patience = SIZE_MAX;
  bool sparse = false;  // that has happened
  // With the version that brought the key, if any. It holds its block.
  std::map<std::string, std::shared_ptr<const Version>, std::less<>> keys = {};
};

// Reads the versions of all runs. It remembers the last block of each, and a
// version is valid until the next call. It knows nothing of floors and purges.
// Used by one thread; the arguments outlive it.
class VersionReader {
 public:
  VersionReader(RowCursor row, std::span<const Run> runs)
      : row_(std::move(row)), runs_(runs), blocks_(runs.size()) {}

  // The version that was current after the change `at`, or else one that a
  // delete of that revision has ended; or null.
  StatusOr<const Version*> Find(std::string_view key, ChangeId at);
  // Visits those that began up to `from`, the newest first, while `visit`
  // returns true.
  Status ForEach(std::string_view key, ChangeId from,
                 const std::function<bool(const Version&)>& visit);

  // Adds the keys that had a version at any moment from the end of revision
  // `low` to the end of `high`.
  Status List(Revision low, Revision high, KeyPage* page);
  // A key from which on `keys` have at most a block or two of each run, or else
  // their beginning. It decompresses nothing.
  StatusOr<std::string> LastBlockHead(const KeyBounds& keys);

  // So far, in units of about one row that is skipped.
  size_t work() const { return work_; }

 private:
  // The newest version of one run that began up to `at`. May be null if it has
  // ended before `ended`.
  StatusOr<const Version*> Seek(size_t run, std::string_view key, ChangeId at,
                                Revision ended);
  Status ListRun(size_t run, Revision low, Revision high, KeyPage* page);
  // Of the current row. Returns the number of versions that it has added.
  StatusOr<size_t> ListBlock(Revision low, Revision high, KeyPage* page);
  StatusOr<std::string> LastRow(const std::string& begin,
                                const std::string& end);

  RowCursor row_;
  const std::span<const Run> runs_;
  std::vector<std::shared_ptr<const Block<Version>>> blocks_;
  size_t work_ = 0;
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_VERSION_READER_H_
