#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/arena.h"
#include "engine/index/key_cursor.h"
#include "engine/read/keyspace.h"
#include "engine/read/row_reader.h"
#include "engine/requests.h"

namespace strata::engine {

// Reads one revision in key order, in either direction, a page at a time. A
// page is a verified copy, so between pages the cursor holds nothing of the
// store: it delays no flush or shrink, and may outlive the store. It continues
// from its place in the index, and searches again only if that has changed.
//
// It selects a number of keys in the index, with the values that are there. If
// there are others, it hands the selection out in shorter pages, so that it
// copies few rows that the caller will not read. So between two Reads it is in
// one of three states:
//
//   1. No position (!positioned_), as after Restart or an error. The next Read
//      seeks the start of its range.
//   2. After a selection. keys_ is at its last key, and the next Read steps on
//      from there. If the index has changed, keys_ may point into freed layers,
//      and the Read seeks as in 1. The revision is fixed, so both give the
//      same.
//   3. Within a selection (next_ < selected_.size()). The next Read copies more
//      of its rows, from the store's state at that time, and uses no index.
//
// Used by one thread at a time.
class RangeCursor {
 public:
  // A page has at most this many keys. Its bytes from the index, and those from
  // the key table, each end with the key that passes this many. It stays in the
  // CPU cache until the caller has read it.
  static constexpr size_t kPageKeys = MappedView::kLocateRows;
  static constexpr size_t kPageBytes = 64 << 10;

  // The caller holds `revision` against compaction (PinnedReader).
  RangeCursor(const Keyspace* keyspace, Revision revision, bool keys_only)
      : keyspace_(keyspace), revision_(revision), keys_only_(keys_only) {}

  // Whether every Read has succeeded, and the cursor's buffers are still small.
  bool reusable() const {
    return failed_reads_ == 0 && copied_bytes_ <= kReusableBytes;
  }
  // Makes this a new cursor of the same keyspace. REQUIRES: reusable()
  void Renew(Revision revision, bool keys_only) {
    revision_ = revision;
    keys_only_ = keys_only;
    renewed_ = true;
    copied_bytes_ = 0;
    Restart();
  }

  // Call before a Read that does not continue the previous one. Its page is
  // short, as few keys may be wanted. Later pages grow. `expected_keys` is a
  // guess of how many will be read, or 0.
  void Restart(size_t expected_keys = 0) {
    expects_ = expected_keys > 0 && expected_keys <= kMaxExpectedKeys;
    limit_ = expects_ ? expected_keys : kFirstPageKeys;
    positioned_ = false;
    selected_.clear();
    next_ = 0;
    row_bytes_ = 0;
  }

  // Replaces `*page` with the first keys of `range` in ascending order or, with
  // `reverse`, its last keys in descending order. Returns whether the range may
  // have more. The bytes are valid until the next Read. Errors are ReadRange's.
  // REQUIRES: `range` has an end, and does not point into the page
  StatusOr<bool> Read(const KeyRange& range, bool reverse,
                      std::vector<KeyValue>* page);

 private:
  static constexpr size_t kFirstPageKeys = 4;
  static constexpr size_t kMaxExpectedKeys = 32;
  static constexpr size_t kReusableBytes = 32 << 10;
  enum class Stop { kEnd, kFull, kPause };
  // Most pages need one allocation, whose memory the next page uses again.
  class PageMemory final : public RowMemory {
   public:
    char* Allocate(size_t size) override;
    void Clear() {
      used_ = 0;
      others_.Clear();
    }

   private:
    std::unique_ptr<char[]> block_;
    size_t capacity_ = 0;
    size_t used_ = 0;
    Arena others_;
  };

  StatusOr<bool> Select(const KeyRange& range, bool reverse,
                        std::vector<KeyValue>* page);
  Status Position(std::string_view from, bool reverse)
      REQUIRES_SHARED(keyspace_->lock);
  StatusOr<Stop> Walk(const KeyRange& range, std::vector<KeyValue>* page)
      REQUIRES_SHARED(keyspace_->lock);
  // Copies the row of `record` to `kv`, if a memtable has it and it is likely
  // to be read. That needs neither the cache nor a checksum.
  bool KeepRecent(const KeyRecord& record, KeyValue* kv)
      REQUIRES_SHARED(keyspace_->lock);
  // Reads the rows of the new selection in `page` or, if that is empty, of the
  // next keys of selected_. The keys that do not fit wait in selected_.
  Status ReadRows(std::vector<KeyValue>* page);
  // Returns a copy that lives as long as the selection.
  std::string_view Keep(std::string_view bytes);

  const Keyspace* const keyspace_;
  Revision revision_;
  bool keys_only_;
  uint64_t failed_reads_ = 0;  // includes one in progress, which may throw
  uint64_t copied_bytes_ = 0;
  size_t limit_ = kFirstPageKeys;  // of the next selection
  bool expects_ = false;  // all keys of the selection are likely to be read

  std::optional<KeyCursor> keys_;
  bool reverse_ = false;
  bool renewed_ = false;  // keys_ is from before Renew
  // Whether keys_ is at the selection's last key, given that the index still
  // has this generation and number of changes.
  bool positioned_ = false;
  uint64_t generation_ = 0;
  uint64_t changes_ = 0;

  // The selection's bytes.
  std::array<char, 2048> first_bytes_;
  Arena arena_;
  size_t bytes_ = 0;

  // The rest of a selection that needs the key table. A null key stands for the
  // next of unread_.
  std::vector<KeyValue> selected_;
  size_t next_ = 0;
  bool more_ = false;  // after the selection
  std::vector<WantedRow> unread_;
  size_t next_unread_ = 0;
  PageMemory rows_;
  uint64_t row_bytes_ = 0;  // since Restart
};

}  // namespace strata::engine
