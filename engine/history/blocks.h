#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "engine/history/key_words.h"
#include "engine/history/progress.h"
#include "engine/history/writer_hash.h"
#include "engine/index/time_block.h"
#include "engine/stamp.h"

struct ZSTD_CCtx_s;

// The compressed rows of Table::kKept. Blocks of versions are sorted by key,
// and have the values. Blocks of the journal list the changes of the same keys
// by revision, without values. Each class is used by one thread.
namespace strata::engine::keep {

// A record that was current in [begin, end). Borrows its bytes.
struct Version {
  KeyValue kv = {};
  ChangeId begin = {};
  ChangeId end = {};
  Stamp stamp = {};
  int64_t deadline_millis = 0;  // since 1970; 0: none
  // Whether a delete has ended the version. If so, `delete_stamp` has the time
  // and the writer of that delete.
  bool deleted = false;
  Stamp delete_stamp = {};
};
// The order of the table: by key, and the newest first.
bool Precedes(const Version& a, const Version& b);
// A block is stored under the row key of its last item.
std::string VersionRowKey(uint64_t run, std::string_view key, ChangeId begin);
// A row key from VersionRowKey consists of RunPrefix, the encoded key, and the
// ID of the change that began the version. That ID has this many bytes.
inline constexpr size_t kRowChangeBytes = 12;
std::string RunPrefix(uint64_t run);
uint64_t RunOf(std::string_view row_key);
void AppendVersionId(ChangeId begin, std::string* row_key);

// One change of a kept key. Borrows the key.
struct JournalEntry {
  ChangeId id = {};
  int64_t micros = 0;  // as in Stamp
  std::string_view key = {};
  // Whether this was the last change of its revision; false if that is unknown.
  bool ends_revision = false;
  WriterHash writer = {};
  // For a delete, the revision that had created the key, or 0 if that is
  // unknown. For a put it is kNever.
  Revision created = {};
};
// Returns the row key of the journal's block that ends with `id`, or of that
// block's summary. A block in which no change has a time has no summary.
std::string JournalRowKey(char kind, ChangeId id);
void Fields(auto& io, TimeSpan& m) {
  io(m.first, m.last, m.first_time, m.last_time, m.lowest_time, m.highest_time,
     m.steps_back);
}

// A block as it is stored.
struct BlockRow {
  uint64_t owner = 0;
  int64_t count = 0;
  // The lowest revision at which one of the block's versions ended. In the
  // journal, the revision of the block's first change.
  Revision oldest = {};
  uint64_t plain_bytes = 0;
  std::string_view frame = {};
};
void Fields(auto& io, BlockRow& m) {
  io(m.owner, m.count, m.oldest, m.plain_bytes, m.frame);
}

// The next two rows add fields by which a reader can skip a block without
// decompressing its frame. Strata 1.2 ignores those fields, and drops them when
// it rewrites the block. With their default values, a reader skips nothing.
// engine/history/format.md describes each field.
struct VersionsRow : BlockRow {
  bool MayHave(std::string_view key) const;

  // No version of the block began before `born`, or ended after `died`.
  Revision born = {};
  Revision died = kNever;
  std::string_view hashes = {};
};
void Fields(auto& io, VersionsRow& m) {
  io(static_cast<BlockRow&>(m));
  if (io.more()) io(m.born, m.died, m.hashes);
}
struct JournalRow : BlockRow {
  bool MayHave(WriterHash writer) const;
  // Calls visit(revision, micros) for each revision in `times`, in order.
  // Returns false if they are malformed.
  [[gnu::flatten]] bool ForEachTime(const auto& visit) const {
    FieldReader read(times);
    for (int64_t revision = 0, micros = 0; read.more();) {
      Relative(read, revision, revision);
      Relative(read, micros, micros);
      if (read.ok()) visit(Revision(revision), micros);
    }
    return read.ok();
  }

  std::string_view ends = {};
  std::string_view writers = {};
  std::string_view places = {};
  // Every key that this block's changes delete was created at or after this
  // revision.
  Revision born = {};
  std::string_view lives = {};
  // The revisions' times are repeated here, outside the compressed frame, so
  // that a search for a time decompresses nothing.
  std::string_view times = {};
};
void Fields(auto& io, JournalRow& m) {
  io(static_cast<BlockRow&>(m));
  if (io.more()) io(m.ends, m.writers, m.places, m.born, m.lives);
  if (io.more()) io(m.times);
}

// Summarizes the times and the writers of one block of the journal. Summaries
// are small and adjacent, so a search for a time or a writer reads them first.
struct SummaryRow : TimeSpan {
  void Add(WriterHash writer);
  bool MayHave(WriterHash writer) const;

  std::string writer_bits = {};
};
void Fields(auto& io, SummaryRow& m) {
  io(static_cast<TimeSpan&>(m));
  if (io.more()) io(m.writer_bits);
}

// A decompressed block. `Item` is Version or JournalEntry.
template <typename Item>
class Block {
 public:
  // Decompresses a row. The block does not borrow from the arguments. After an
  // error it is empty.
  Status Load(std::string_view key, std::string_view value);

  // Drops the versions that were not current at `at`, and their bytes.
  void Narrow(Revision at);
  // Returns the revision that was passed to Narrow, or 0 if the block still has
  // all of its versions.
  Revision narrowed_to() const { return narrowed_to_; }

  const std::string& key() const { return key_; }
  // Valid until the next Load.
  const std::vector<Item>& items() const { return items_; }
  // Empty unless this is a block of the journal.
  const KeyWords& key_words() const { return key_words_; }
  const Usage& usage() const { return usage_; }
  size_t plain_bytes() const { return plain_bytes_; }

 private:
  // This member comes first, so that it shares a cache line with the reference
  // counts of the shared_ptr that owns the block.
  std::vector<Item> items_;
  Revision narrowed_to_;
  std::string key_;
  std::unique_ptr<char[]> plain_;
  size_t plain_bytes_ = 0;
  KeyWords key_words_;
  Usage usage_;
};

template <>
void Block<Version>::Narrow(Revision at);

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
  template <typename Row>
  StatusOr<std::string> Compress(Row row);

  ZSTD_CCtx_s* context_ = nullptr;
  std::string plain_;
};

}  // namespace strata::engine::keep
