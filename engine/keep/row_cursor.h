#ifndef STRATA_ENGINE_KEEP_ROW_CURSOR_H_
#define STRATA_ENGINE_KEEP_ROW_CURSOR_H_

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
#include "engine/keep/block_cache.h"
#include "engine/keep/blocks.h"

namespace strata::engine::keep {

// What a row of blocks says without its frame. Other rows have none.
using RowHeader = std::variant<std::monostate, VersionsRow, JournalRow>;

// The rows that readers have reached repeatedly, in one state of Table::kKept.
// To reach a row in the backend verifies several pages, which takes longer than
// to read its cached block. If a seek from "k3" has found the row "k7", then so
// does any from "k3" to "k7", and those need no page.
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
    // The lock guards these three; the others are constant.
    std::string from;  // the table has no row from here up to this one
    std::weak_ptr<const void> whole;
    std::weak_ptr<const Block<Version>> narrowed;

    size_t value_bytes = 0;
    std::string fields;  // which `header` borrows
    RowHeader header;
  };
  using Rows = std::map<std::string, Row, std::less<>>;
  using Place = std::optional<Rows::iterator>;

  // The first row from `from` on, if it is known. It is often next to `near`.
  Place Find(std::string_view from, Place near);
  // Notes that a seek from `from` has found this row. It may not enter.
  Place Add(std::string_view from, std::string_view key,
            std::string_view value);
  bool Charge(uint64_t bytes) REQUIRES(lock_);

  BlockCache& cache_;
  std::atomic<bool> full_ = false;
  RwLock lock_;
  Rows rows_ GUARDED_BY(lock_);  // none is erased, so a place stays valid
  uint64_t bytes_ GUARDED_BY(lock_) = 0;
  uint64_t reserved_ = 0;  // under the lock, until the destructor
};

// Walks the journal, the versions or the marks of Table::kKept, and loads their
// blocks through the cache. What it returns is valid until it moves, except for
// the blocks. After an error, only Seek may be called. Used by one thread.
class RowCursor {
 public:
  // After the last row, this is the key. It follows all others.
  static constexpr std::string_view kEnd = "\xff";

  // All outlive it. `known` may be null, and otherwise is of `view`'s state.
  RowCursor(const View* view, BlockCache* cache, KnownRows* known)
      : view_(view), cache_(cache), known_(known) {}

  Status Seek(std::string_view from);
  Status Next();  // REQUIRES: key() != kEnd
  std::string_view key() const { return key_; }

  // The others need a row of the right kind.
  StatusOr<std::string_view> Value();
  size_t value_bytes() const;
  // A VersionsRow or a JournalRow. Its frame may be missing.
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

// The revision is 0 if the key has no mark.
StatusOr<Floor> ReadMark(RowCursor* row, std::string_view key);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_ROW_CURSOR_H_
