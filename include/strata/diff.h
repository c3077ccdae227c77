#ifndef STRATA_INCLUDE_STRATA_DIFF_H_
#define STRATA_INCLUDE_STRATA_DIFF_H_

#include <cstddef>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "strata/keep.h"
#include "strata/record.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

class DiffSource;  // strata/sources.h

// Selects two states of the store. Keys are selected as in IteratorOptions.
// `from` may be the later revision; the diff then leads back to `to`.
struct DiffOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  Revision from{};  // 0: revision 1, the empty store
  Revision to{};    // 0: the current revision
  // Also lists the keys that were written between the two revisions, but have
  // the same value and lease at both.
  bool rewritten = false;
  // Leaves out the keys whose past is unknown; see DiffIterator::gaps. The Db
  // must then exist for as long as the iterator reads.
  bool skip_gaps = false;
};

// A key whose existence, value or lease differs between two revisions. Owns its
// bytes.
struct KeyDiff {
  std::string_view key() const {
    if (after.has_value()) return (*after)->key;
    return before.has_value() ? (*before)->key : std::string_view();
  }

  std::optional<Record> before;  // at `from`; unset if the key was added
  std::optional<Record> after;   // at `to`; unset if the key was removed
};

// Reads the keys that differ between two revisions, in key order:
//
//   strata::DiffIterator diff = db->Diff({.prefix = "conf/", .from = old});
//   for (const strata::KeyDiff& key : diff) Show(key.before, key.after);
//   if (!diff.status().ok()) return diff.status();
//
// It buffers a few MiB at most, besides the two records of one key. It holds
// its revisions against compaction where a ReadView does, and may outlive its
// Db, as an Iterator may. Used by one thread at a time. Movable.
class DiffIterator {
 public:
  // Db::Diff calls these. A null `source` has no keys.
  DiffIterator(std::unique_ptr<DiffSource> source, Revision from, Revision to);
  explicit DiffIterator(Status error);

  DiffIterator(DiffIterator&& other) noexcept;
  DiffIterator& operator=(DiffIterator&& other) noexcept;
  ~DiffIterator();

  // Whether the iterator is at a key. A new iterator is at the first one.
  bool Valid() const { return at_ < page_.size(); }
  // The first error. OutOfRange: one of the revisions is compacted or in the
  // future, or is before Db::PurgedRevision. No key is ever skipped silently.
  const Status& status() const { return status_; }
  // The revisions that are compared, with the defaults applied.
  Revision from() const { return from_; }
  Revision to() const { return to_; }
  // With `skip_gaps`, once the iteration has ended: the keys that were left
  // out, as Db::Gaps lists them.
  const std::vector<HistoryGap>& gaps() const { return gaps_; }

  // Does nothing if the iterator is invalid.
  void Next();
  // The current key; one without records if the iterator is invalid.
  const KeyDiff& operator*() const;
  const KeyDiff* operator->() const { return &**this; }

  // The position of a range-based for loop.
  class Position {
   public:
    using value_type = KeyDiff;
    using difference_type = std::ptrdiff_t;

    explicit Position(DiffIterator* it) : it_(it) {}
    const KeyDiff& operator*() const { return **it_; }
    Position& operator++() {
      it_->Next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !it_->Valid(); }

   private:
    DiffIterator* it_;
  };
  Position begin() { return Position(this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  void Load();

  std::unique_ptr<DiffSource> source_;  // null at the end
  std::vector<KeyDiff> page_;
  size_t at_ = 0;
  Revision from_;
  Revision to_;
  Status status_;
  std::vector<HistoryGap> gaps_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_DIFF_H_
