#ifndef STRATA_ENGINE_KEEP_BLOCKS_H_
#define STRATA_ENGINE_KEEP_BLOCKS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "engine/index/time_block.h"
#include "engine/keep/table.h"
#include "engine/keep/writer_hash.h"
#include "engine/stamp.h"

struct ZSTD_CCtx_s;

// The compressed rows of Table::kKept: versions by key, and the journal, which
// lists the same keys' changes by revision. Each class is used by one thread.
namespace strata::engine::keep {

// A record that was current in [begin, end). Borrows its bytes.
struct Version {
  KeyValue kv = {};
  ChangeId begin = {};
  ChangeId end = {};
  Stamp stamp = {};
  int64_t deadline_millis = 0;  // since 1970; 0: none
  bool deleted = false;         // a delete has ended it, and has this stamp:
  Stamp delete_stamp = {};
};
// The order of the table: by key, and the newest first.
bool Precedes(const Version& a, const Version& b);
// A block is stored under the row key of its last item.
std::string VersionRowKey(std::string_view key, ChangeId begin);

struct JournalEntry {
  ChangeId id = {};
  int64_t micros = 0;  // as in Stamp
  std::string_view key = {};
  bool ends_revision = false;  // false if that is unknown
  WriterHash writer = {};
};
// For kJournalRow, and for kSummaryRow, which has the block's TimeSpan.
std::string JournalRowKey(char kind, ChangeId id);
void Fields(auto& io, TimeSpan& m) {
  io(m.first, m.last, m.first_time, m.last_time, m.lowest_time, m.highest_time,
     m.steps_back);
}

// A block as it is stored.
struct BlockRow {
  uint64_t owner = 0;
  int64_t count = 0;
  Revision oldest = {};  // the lowest end of a version, or the first change
  uint64_t plain_bytes = 0;
  std::string_view frame = {};
};
void Fields(auto& io, BlockRow& m) {
  io(m.owner, m.count, m.oldest, m.plain_bytes, m.frame);
}

// A decompressed block. `Item` is Version or JournalEntry.
template <typename Item>
class Block {
 public:
  // Copies what it needs. After an error the block is empty.
  Status Load(std::string_view key, std::string_view value);

  const std::string& key() const { return key_; }
  // Valid until the next Load.
  const std::vector<Item>& items() const { return items_; }
  const Usage& usage() const { return usage_; }
  size_t plain_bytes() const { return plain_bytes_; }

 private:
  std::string key_;
  std::unique_ptr<char[]> plain_;
  size_t plain_bytes_ = 0;
  std::vector<Item> items_;
  Usage usage_;
};

struct ExtendedRow;

class BlockEncoder {
 public:
  BlockEncoder() = default;
  ~BlockEncoder();
  BlockEncoder(const BlockEncoder&) = delete;
  BlockEncoder& operator=(const BlockEncoder&) = delete;

  // Both return a row's value. REQUIRES: the items are sorted, and not empty
  StatusOr<std::string> Encode(std::span<const Version> items, uint64_t owner);
  StatusOr<std::string> Encode(std::span<const JournalEntry> items);

 private:
  StatusOr<std::string> Compress(ExtendedRow row);

  ZSTD_CCtx_s* context_ = nullptr;
  std::string plain_;
};

// Walks the versions in the table's order. Not valid after its view.
class VersionCursor {
 public:
  explicit VersionCursor(const View& view)
      : row_(view.NewIterator(Table::kKept)) {}

  // To the newest version of `key` that began up to `at`, or else to the next
  // key.
  Status Seek(std::string_view key, ChangeId at);
  Status Next();
  // Null at the end. Valid until the cursor moves.
  const Version* get() const {
    return at_ < block_.items().size() ? &block_.items()[at_] : nullptr;
  }
  // About what that version takes of its block's row. REQUIRES: get()
  double stored_bytes() const {
    return static_cast<double>(block_.usage().bytes) *
           static_cast<double>(get()->kv.key.size() + get()->kv.value.size()) /
           static_cast<double>(block_.plain_bytes());
  }
  size_t blocks_read() const { return blocks_read_; }
  size_t bytes_read() const { return bytes_read_; }  // decompressed

 private:
  Status Enter();

  const std::unique_ptr<View::Iterator> row_;
  Block<Version> block_;
  size_t at_ = 0;
  size_t blocks_read_ = 0;
  size_t bytes_read_ = 0;
};

// The head of the last key of `keys` with which a block of versions ends, or
// else their beginning. It decompresses nothing.
StatusOr<std::string> LastBlockHead(const View& view, const KeySpan& keys);

// Visits the journal's entries after a revision, while `visit` returns true.
Status ForEachJournalEntry(
    const View& view, Revision after,
    const std::function<bool(const JournalEntry&)>& visit);

// Visits those of some whole revisions in (after, until] that `writer` may have
// made, and returns the last of these revisions. Adds to `work` a unit for each
// entry that it decompresses.
StatusOr<Revision> ScanJournal(
    const View& view, Revision after, Revision until, WriterHash writer,
    const std::function<void(const JournalEntry&)>& visit, size_t* work);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_BLOCKS_H_
