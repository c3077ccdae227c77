#ifndef STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_
#define STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_

#include <array>
#include <optional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/arena.h"
#include "engine/index/key_cursor.h"
#include "engine/keyspace/keyspace.h"
#include "engine/requests.h"

namespace strata::engine {

// Reads one revision in key order, in either direction, a page at a time. A
// page is a verified copy, so between pages the cursor holds nothing of the
// store: it delays no flush or shrink, and may outlive the store. It continues
// from its place in the index, and searches again only if that has changed.
//
// Used by one thread at a time.
class RangeCursor {
 public:
  // A page has at most this many keys, and ends with the key that passes this
  // many bytes. It stays in the CPU cache until the caller has read it.
  static constexpr size_t kPageKeys = 256;
  static constexpr size_t kPageBytes = 256 << 10;

  // The caller holds `revision` against compaction (PinnedReader).
  RangeCursor(const Keyspace* keyspace, Revision revision, bool keys_only)
      : keyspace_(keyspace), revision_(revision), keys_only_(keys_only) {}

  // Call before a Read that does not continue the previous one. Its page is
  // short, as few keys may be wanted. Later pages grow.
  void Restart() {
    limit_ = kFirstPageKeys;
    positioned_ = false;
  }

  // Replaces `*page` with the first keys of `range` in ascending order or, with
  // `reverse`, its last keys in descending order. Returns whether the range may
  // have more. The bytes are valid until the next Read. Errors are ReadRange's.
  // REQUIRES: `range` has an end, and does not point into the page
  StatusOr<bool> Read(const KeyRange& range, bool reverse,
                      std::vector<KeyValue>* page);

 private:
  static constexpr size_t kFirstPageKeys = 4;
  enum class Stop { kEnd, kFull, kPause };

  StatusOr<bool> Select(const KeyRange& range, bool reverse,
                        std::vector<KeyValue>* page);
  Status Position(std::string_view from, bool reverse)
      REQUIRES_SHARED(keyspace_->lock);
  StatusOr<Stop> Walk(const KeyRange& range, std::vector<KeyValue>* page)
      REQUIRES_SHARED(keyspace_->lock);
  // Returns false if it has cut the page short.
  StatusOr<bool> ReadRows(std::vector<KeyValue>* page);
  void Keep(KeyValue* kv);

  const Keyspace* const keyspace_;
  const Revision revision_;
  const bool keys_only_;
  size_t limit_ = kFirstPageKeys;  // of the next page

  std::optional<KeyCursor> keys_;
  bool reverse_ = false;
  // Whether keys_ is at the page's last key, given that the index still has
  // this generation and number of changes.
  bool positioned_ = false;
  uint64_t generation_ = 0;
  uint64_t changes_ = 0;

  // The page's bytes, and its rows that must be read from the key table.
  std::array<char, 1024> first_bytes_;
  Arena arena_;
  size_t bytes_ = 0;
  std::vector<KeyState> unread_;
  std::vector<size_t> unread_slots_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_RANGE_CURSOR_H_
