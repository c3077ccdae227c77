#pragma once

#include <string>

#include "engine/index/key_index.h"
#include "engine/index/merge_cursor.h"

namespace strata::engine {

// Walks the keys of an index in one direction, as they were after the change
// `at`. It also stops at keys that did not exist then, so that each step takes
// bounded time, but it may skip them: a long stretch of deleted keys, as at the
// head of a queue, costs a few searches, and a few more for each key in it that
// was created or deleted after `at`. If such a stretch follows a forward Seek,
// the index remembers it for the next cursor (EmptyStretches).
//
// The layers hold every change of a key; this cursor shows one. While it is
// valid, merged_ has all records of the current key, and record_ is
//
//   - the newest of them, if that is a put up to `at`, as it mostly is;
//   - rewound_, an older change, if the record continues after `at`; or
//   - null, if the last change up to `at` is a delete, or there is none.
//
// The index's lock must be held while the cursor is used. After a change of the
// index it needs a Seek, and after one of KeyIndex::generation() it may only be
// destroyed. An error leaves it unusable.
class KeyCursor {
 public:
  // The caller ignores the records from before `changed_since`: they may be
  // skipped, and may not be their key's last.
  KeyCursor(const KeyIndex& index, ChangeId at, bool reverse = false,
            Revision changed_since = {})
      : index_(index),
        at_(at),
        reverse_(reverse),
        remembers_(!reverse && changed_since == Revision()),
        merged_(index.LayersBetween(changed_since, at.main), reverse,
                Recency::Changed(changed_since)) {}

  // Moves to the first key >= `key` or, in reverse, to the last key < `key`. An
  // empty key is no bound.
  Status Seek(std::string_view key);
  [[gnu::always_inline]] Status Next() {
    if (record_ == nullptr) return NextAfterMissing();
    RETURN_IF_ERROR(merged_.Next());
    if (!Valid() || merged_[0].newest.id > at_ || !merged_[0].live())
        [[unlikely]] {
      return Resolve();
    }
    record_ = &merged_[0];
    return Status::Ok();
  }
  // Makes this a new cursor for `at`, unless that needs other layers.
  // REQUIRES: it was made without `changed_since`
  bool Renew(ChangeId at) {
    if (index_.LayersUpTo(at.main).size() != merged_.layers()) return false;
    at_ = at;
    merged_.EndWalk();
    return true;
  }

  bool Valid() const { return merged_.Valid(); }
  // Both REQUIRE: Valid()
  std::string_view key() const { return merged_.key(); }
  // Null if the key did not exist.
  const KeyRecord* record() const { return record_; }

 private:
  Status Resolve();
  Status NextAfterMissing();
  Status NextInHead();
  Status PassMissing();
  Status SkipDeleted();

  const KeyIndex& index_;
  ChangeId at_;
  const bool reverse_;
  const bool remembers_;
  MergeCursor merged_;
  const KeyRecord* record_ = nullptr;
  KeyRecord rewound_;
  uint64_t missing_ = 0;  // consecutive keys that did not exist
  // The head is the keys that did not exist, from a Seek on.
  bool in_head_ = false;
  uint64_t head_steps_ = 0;
  std::string head_begin_;
  std::string head_end_;
};

}  // namespace strata::engine
