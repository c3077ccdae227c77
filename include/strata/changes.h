#ifndef STRATA_INCLUDE_STRATA_CHANGES_H_
#define STRATA_INCLUDE_STRATA_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string_view>
#include <vector>

#include "strata/record.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

class ChangeSource;  // strata/sources.h

struct HistoryOptions {
  int64_t limit = 0;    // at most this many changes; 0: all
  Revision revision{};  // ignore later changes; 0: the current revision
};

// Selects the changes that lead from the state at revision `after` to the state
// at revision `until`. Keys are selected as in IteratorOptions.
struct ChangesOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  Revision after{};      // exclusive; 0: since the store was created
  Revision until{};      // inclusive; 0: the current revision
  bool prev_kv = false;  // fill WatchedChange::prev
};

// Reads past changes in the order in which they were applied. Unlike a watch,
// it ends at its last revision and does not wait for new writes:
//
//   strata::ChangeIterator changes = db->Changes({.after = last_seen});
//   for (const strata::WatchedChange& change : changes) Apply(change);
//   if (!changes.status().ok()) return changes.status();
//   last_seen = changes.until();
//
// It buffers a few whole revisions at a time. It may outlive its Db, as an
// Iterator may. Used by one thread at a time. Movable.
class ChangeIterator {
 public:
  // Db::Changes calls these. A null `source` has no changes.
  ChangeIterator(std::unique_ptr<ChangeSource> source, Revision until);
  explicit ChangeIterator(Status error);

  ChangeIterator(ChangeIterator&& other) noexcept;
  ChangeIterator& operator=(ChangeIterator&& other) noexcept;
  ~ChangeIterator();

  // Whether the iterator is at a change. A new iterator is at the first one.
  bool Valid() const { return at_ < page_.size(); }
  // The first error. OutOfRange: `after` or `until` is a future revision, or a
  // compaction has removed changes that were not read yet. No change is ever
  // skipped silently.
  const Status& status() const { return status_; }
  // The last revision that is read.
  Revision until() const { return until_; }

  // Does nothing if the iterator is invalid.
  void Next();
  // The current change; an empty one if the iterator is invalid.
  const WatchedChange& operator*() const;
  const WatchedChange* operator->() const { return &**this; }

  // The position of a range-based for loop.
  class Position {
   public:
    using value_type = WatchedChange;
    using difference_type = std::ptrdiff_t;

    explicit Position(ChangeIterator* it) : it_(it) {}
    const WatchedChange& operator*() const { return **it_; }
    Position& operator++() {
      it_->Next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !it_->Valid(); }

   private:
    ChangeIterator* it_;
  };
  Position begin() { return Position(this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  void Load();

  std::unique_ptr<ChangeSource> source_;  // null at the end
  std::vector<WatchedChange> page_;
  size_t at_ = 0;
  Revision until_;
  Status status_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_CHANGES_H_
