#ifndef STRATA_INCLUDE_STRATA_ITERATOR_H_
#define STRATA_INCLUDE_STRATA_ITERATOR_H_

#include <cstddef>
#include <iterator>
#include <memory>
#include <string_view>
#include <vector>

#include "strata/keep.h"
#include "strata/record.h"
#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

class ViewSource;  // strata/sources.h

// Selects the keys that start with `prefix` and are in [begin, end). An empty
// field is no restriction. The iterator copies the strings.
struct IteratorOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  Revision revision{};     // 0: the current revision, or that of the ReadView
  bool keys_only = false;  // values are empty
  // Db::NewIterator reads from a Db::NewPartialView. The iterator of a ReadView
  // follows its view instead.
  bool skip_gaps = false;
};

// Reads keys in byte order, in either direction, at one revision:
//
//   strata::Iterator it = db->NewIterator({.prefix = "pet/"});
//   for (const strata::KeyValue& kv : it) Print(kv.key, kv.value);
//   if (!it.status().ok()) return it.status();
//
// Always check status() afterwards: an error also ends the loop.
//
// An iterator does not see later writes, and holds its revision as a ReadView
// does. It buffers one page of keys, so its memory does not grow with the
// range. It may outlive its Db: once the Db is closed or destroyed, reading the
// next page fails.
//
// Used by one thread at a time. Movable.
class Iterator {
 public:
  // Db::NewIterator and ReadView::NewIterator call these.
  Iterator(std::shared_ptr<const ViewSource> source,
           const IteratorOptions& options);
  explicit Iterator(Status error);

  Iterator(Iterator&& other) noexcept;
  Iterator& operator=(Iterator&& other) noexcept;
  ~Iterator();

  // Whether the iterator is at a key. A new iterator is not.
  bool Valid() const { return at_ != nullptr; }
  // The first error. After an error the iterator stays invalid.
  const Status& status() const { return status_; }
  // The revision that is read; 0 if the iterator could not be created.
  Revision revision() const { return revision_; }
  // ReadView::Gaps within the bounds.
  StatusOr<std::vector<HistoryGap>> Gaps() const;

  // Each leaves the iterator invalid if there is no such key within the bounds.
  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view key);         // the first key >= `key`
  void SeekForPrev(std::string_view key);  // the last key <= `key`

  // These do nothing if the iterator is invalid.
  void Next() {
    if (at_ == last_) return NextPage();
    ++at_;
  }
  void Prev() {
    if (at_ == first_) return PreviousPage();
    --at_;
  }

  // The current KeyValue; an empty one if the iterator is invalid. Its bytes
  // are valid until the iterator is repositioned or destroyed; Record::Copy
  // keeps them.
  const KeyValue& operator*() const { return Valid() ? *at_ : kNone; }
  const KeyValue* operator->() const { return &**this; }
  std::string_view key() const { return (**this).key; }
  std::string_view value() const { return (**this).value; }

  // The position of a range-based for loop.
  template <bool kReverse>
  class Position {
   public:
    using value_type = KeyValue;
    using difference_type = std::ptrdiff_t;

    explicit Position(Iterator* it) : it_(it) {}
    const KeyValue& operator*() const { return **it_; }
    Position& operator++() {
      kReverse ? it_->Prev() : it_->Next();
      if (!it_->Valid()) it_->positioned_ = false;
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !it_->Valid(); }

   private:
    Iterator* it_;
  };

  // A loop starts where a Seek or a `break` left the iterator. On a new
  // iterator, and after a loop that ran to its end, it starts at the first key.
  Position<false> begin() {
    if (!positioned_) SeekToFirst();
    return Position<false>(this);
  }
  std::default_sentinel_t end() const { return {}; }

  // The same in descending order, from the last key:
  //
  //   for (const strata::KeyValue& kv : it.Reversed()) ...
  struct ReverseRange {
    Position<true> begin() const {
      if (!it->positioned_) it->SeekToLast();
      return Position<true>(it);
    }
    std::default_sentinel_t end() const { return {}; }

    Iterator* it;
  };
  ReverseRange Reversed() & { return {this}; }

 private:
  struct State;
  static constexpr KeyValue kNone = {};

  void NextPage();
  void PreviousPage();
  // Loads the first keys from `from` on, or the last keys before it.
  void Load(std::string_view from, bool reverse, bool continues);

  // Point into the page, which is in ascending order. All null if invalid.
  const KeyValue* at_ = nullptr;
  const KeyValue* first_ = nullptr;
  const KeyValue* last_ = nullptr;
  bool positioned_ = false;
  Revision revision_;
  Status status_;
  std::unique_ptr<State> state_;  // null after an error
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_ITERATOR_H_
