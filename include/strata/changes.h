#ifndef STRATA_INCLUDE_STRATA_CHANGES_H_
#define STRATA_INCLUDE_STRATA_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strata/keep.h"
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

  bool reverse = false;  // the newest first, also within a revision
  int64_t limit = 0;     // at most this many changes; 0: all
  // Only the changes with this WatchedChange::by, or user; an empty name
  // selects those without one. Reason::kTimesUnsupported if the server is etcd.
  std::optional<std::string_view> by = std::nullopt;
  std::optional<std::string_view> user = std::nullopt;
  bool deleted = false;    // only deletes, which include expiries
  bool keys_only = false;  // values are empty, also the previous ones
  // Each key's changes begin where its history does, and ChangeIterator::gaps
  // lists the keys for which that is later than `after`. Without this option,
  // the read fails when it reaches such a revision. With it, the read also
  // passes purges, and no gap lists the deleted keys that those have removed.
  bool skip_gaps = false;
  // ChangeIterator::next_page_token of a read with the same selection and
  // order. It replaces `after` and `until`. InvalidArgument if it is damaged.
  std::string_view page_token = {};

  // These two look at the part of a key after what all selected keys share,
  // which is `prefix` if `begin` and `end` are empty.
  //
  // Only the keys that have this name after a slash, and before another or the
  // end: "shop" selects pods/shop/web and namespaces/shop. Empty: all.
  std::string_view component = {};
  // Not the keys whose part begins with one of these; at most 64.
  std::vector<std::string> skip_prefixes = {};
};

// Reads past changes in the order in which they were applied, or in reverse.
// Unlike a watch, it ends at its last revision and does not wait for writes:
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
  // compaction has removed changes that were not read yet. So may a purge, if
  // the read goes forward; see Db::PurgedRevision. No change is ever skipped
  // silently.
  const Status& status() const { return status_; }
  // The last revision of the whole requested span, even if `limit` ends this
  // page earlier. To miss no change, continue after this revision only once
  // next_page_token() is empty.
  Revision until() const { return until_; }
  // Once the limit has ended the iteration: where the next page, which may be
  // empty, begins. Otherwise empty. It is short, safe in a URL, names no key,
  // and works in any process and on any member of the store.
  const std::string& next_page_token() const { return next_page_token_; }
  // With `skip_gaps`, once the iteration has ended: the keys whose changes may
  // be missing from it, as Db::Gaps lists them.
  const std::vector<HistoryGap>& gaps() const { return gaps_; }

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
  std::string next_page_token_;
  std::vector<HistoryGap> gaps_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_CHANGES_H_
