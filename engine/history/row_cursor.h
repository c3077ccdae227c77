#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/rw_lock.h"
#include "engine/history/block_cache.h"
#include "engine/history/blocks.h"

namespace strata::engine::keep {

// The fields of a block's row other than its compressed frame. Rows that are
// not blocks have no header.
using RowHeader = std::variant<std::monostate, VersionsRow, JournalRow>;

// Remembers the rows that readers have reached repeatedly, in one state of
// Table::kKept. A seek in the backend verifies several pages, which takes
// longer than reading a cached block. If a seek from "k3" has found the row
// "k7", then any seek from "k3" to "k7" finds that row too, and needs no page.
//
// Its memory is a part of the block cache's. Thread-safe.
class KnownRows {
 public:
  // `cache` must outlive it.
  explicit KnownRows(BlockCache* cache) : cache_(*cache) {}
  ~KnownRows() { cache_.Release(reserved_); }

 private:
  friend class RowCursor;

  struct Row {
    // KnownRows::lock_ guards the first three fields; the others are constant.
    std::string from;  // the table has no row from here up to this one
    std::weak_ptr<const void> whole;
    std::weak_ptr<const Block<Version>> narrowed;

    size_t value_bytes = 0;
    // The row's value without its compressed frame. `header` points into this
    // string.
    std::string fields;
    RowHeader header;
  };
  using Rows = std::map<std::string, Row, std::less<>>;
  using Place = std::optional<Rows::iterator>;

  // Returns the first row at or after `from`, if that is known. The row after
  // `near` is tried first, because a cursor usually moves forward.
  Place Find(std::string_view from, Place near);
  // Records that a seek from `from` has found this row. Returns nothing if the
  // row is not admitted, because it was not reached recently or memory is
  // short.
  Place Add(std::string_view from, std::string_view key,
            std::string_view value);
  bool Charge(uint64_t bytes) REQUIRES(lock_);

  BlockCache& cache_;
  std::atomic<bool> full_ = false;
  RwLock lock_;
  Rows rows_ GUARDED_BY(lock_);  // none is erased, so a place stays valid
  uint64_t bytes_ GUARDED_BY(lock_) = 0;
  // `lock_` guards this field too, but the destructor reads it without the
  // lock.
  uint64_t reserved_ = 0;
};

// Walks the journal, the versions or the marks of Table::kKept, and loads their
// blocks through the cache. What it returns is valid until it moves, except for
// the blocks. After an error, only Seek may be called. Used by one thread.
class RowCursor {
 public:
  // key() returns this after the last row. It sorts after all row keys.
  static constexpr std::string_view kEnd = "\xff";

  // The arguments outlive the cursor. `known` may be null; otherwise it must
  // describe the same state of the table as `view`.
  RowCursor(const View* view, BlockCache* cache, KnownRows* known)
      : view_(view), cache_(cache), known_(known) {}

  Status Seek(std::string_view from);
  Status Next();  // REQUIRES: key() != kEnd
  std::string_view key() const { return key_; }

  // The following methods require that the cursor is at a row, and that this
  // row is of the kind that the method decodes.
  StatusOr<std::string_view> Value();
  size_t value_bytes() const;
  // Returns the fields of the current row without decompressing its block.
  // `Row` is VersionsRow or JournalRow. The result's `frame` may be empty.
  template <typename Row>
  StatusOr<const Row*> Header();
  // As in BlockCache.
  template <typename Item>
  StatusOr<std::shared_ptr<const Block<Item>>> Load();
  StatusOr<std::shared_ptr<const Block<Version>>> LoadAt(Revision at);

 private:
  bool FindKnown(std::string_view from);
  void SeekStored(std::string_view from);
  Status Arrive(std::string_view from);

  const View* view_;
  BlockCache* cache_;
  KnownRows* known_;
  std::unique_ptr<View::Iterator> stored_;  // created when it is first needed
  bool is_stored_ = false;                  // `stored_` is at this row
  KnownRows::Place place_;
  std::string_view key_;
  std::string after_;
  RowHeader header_;
};

// Returns the revision before which a purge has made `key` unknown. Returns the
// revision 0 if no Mark records a purge of that key.
StatusOr<Floor> ReadMark(RowCursor* row, std::string_view key);

}  // namespace strata::engine::keep
