#include "engine/keep/blocks.h"

#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <type_traits>
#include <utility>

#include "base/shortage.h"
#include "engine/index/key_record.h"
#include "engine/index/read_probe.h"

namespace strata::engine::keep {

// What a block of the journal has after its frame; see format.md. 1.2 ignores
// that, and drops it when it rewrites the block.
struct ExtendedRow : BlockRow {
  std::string_view ends = {};
  std::vector<WriterHash> writers = {};
  std::string_view places = {};
};
void Fields(FieldWriter& write, ExtendedRow& m) {
  write(static_cast<BlockRow&>(m));
  if (!m.ends.empty()) write(m.ends, m.writers, m.places);
}
void Fields(FieldReader& read, ExtendedRow& m) {
  read(static_cast<BlockRow&>(m));
  if (read.more()) read(m.ends);
  if (read.more()) read(m.writers, m.places);
}

namespace {

// The first level whose window spans a block of large values.
constexpr int kBlockLevel = 3;

// Which optional fields a version has.
constexpr uint64_t kDeletedFlag = 1;
constexpr uint64_t kAuthorFlag = 2;
constexpr uint64_t kDeleteAuthorFlag = 4;

// Stores a number as its difference from `base`, which the reader already has.
void Relative(FieldWriter& write, int64_t& number, int64_t base) {
  const uint64_t step =
      static_cast<uint64_t>(number) - static_cast<uint64_t>(base);
  write(step << 1 ^ (0 - (step >> 63)));
}
void Relative(FieldReader& read, int64_t& number, int64_t base) {
  uint64_t zigzag = 0;
  read(zigzag);
  number = static_cast<int64_t>(static_cast<uint64_t>(base) +
                                (zigzag >> 1 ^ (0 - (zigzag & 1))));
}
void Relative(auto& io, ChangeId& id, const ChangeId& base) {
  int64_t main = id.main.value();
  Relative(io, main, base.main.value());
  id.main = Revision(main);
  io(id.sub);
}

// What usually repeats is next to the value, so that one match covers both.
void ItemFields(auto& io, Version& m, const Version& previous) {
  Relative(io, m.end, previous.begin);
  Relative(io, m.begin, m.end);
  Relative(io, m.stamp.micros, previous.stamp.micros);
  Relative(io, m.deadline_millis, previous.deadline_millis);
  Relative(io, m.kv.version, previous.kv.version);
  uint64_t flags = (m.deleted ? kDeletedFlag : 0) |
                   (m.stamp.by.empty() ? 0 : kAuthorFlag) |
                   (m.delete_stamp.by.empty() ? 0 : kDeleteAuthorFlag);
  io(flags);
  if ((flags & kAuthorFlag) != 0) io(m.stamp.by);
  if ((flags & kDeleteAuthorFlag) != 0) io(m.delete_stamp.by);
  m.deleted = (flags & kDeletedFlag) != 0;
  if (m.deleted) {
    Relative(io, m.delete_stamp.micros, m.stamp.micros);
    io(m.delete_stamp.user);
  }
  io(m.kv.create_revision, m.kv.lease, m.stamp.user, m.kv.key, m.kv.value);
  m.kv.mod_revision = m.begin.main;
}

void ItemFields(auto& io, JournalEntry& m, const JournalEntry& previous) {
  Relative(io, m.id, previous.id);
  Relative(io, m.micros, previous.micros);
  io(m.key);
}

template <typename Item>
void WriteItems(std::span<const Item> items, std::string* plain) {
  plain->clear();
  FieldWriter write(plain);
  Item previous;
  for (Item item : items) {
    ItemFields(write, item, previous);
    previous = item;
  }
}

bool BeginsRevision(std::span<const JournalEntry> items, size_t i) {
  return i == 0 || items[i].id.main != items[i - 1].id.main;
}

void AddExtension(const ExtendedRow& row, std::span<JournalEntry> items) {
  for (size_t i = 0; i < std::min(items.size(), 8 * row.ends.size()); ++i)
    items[i].ends_revision = (row.ends[i / 8] >> i % 8 & 1) != 0;
  FieldReader read(row.places);
  size_t place = 0;
  for (size_t i = 0; i < items.size(); ++i) {
    if (BeginsRevision(items, i) && read.more()) read(place);
    if (place < row.writers.size()) items[i].writer = row.writers[place];
  }
}

// Creating a context asks the processor for its features, which in a virtual
// machine takes as long as a block does. So a few stay, for all stores.
size_t Decompress(std::string_view frame, char* out, size_t size) {
  static std::array<std::atomic<ZSTD_DCtx*>, 4> spare;
  ZSTD_DCtx* context = nullptr;
  for (size_t i = 0; i < spare.size() && context == nullptr; ++i)
    context = spare[i].exchange(nullptr);
  if (context == nullptr) context = ZSTD_createDCtx();
  if (context == nullptr) return 0 - size_t{ZSTD_error_memory_allocation};
  size = ZSTD_decompressDCtx(context, out, size, frame.data(), frame.size());
  for (size_t i = 0; i < spare.size() && context != nullptr; ++i)
    context = spare[i].exchange(context);
  ZSTD_freeDCtx(context);
  return size;
}

void AppendChange(uint64_t main, uint32_t sub, std::string* row) {
  AppendBig64(row, main);
  row->resize(row->size() + sizeof sub);
  StoreBig32(row->data() + row->size() - sizeof sub, sub);
}

}  // namespace

bool Precedes(const Version& a, const Version& b) {
  if (a.kv.key == b.kv.key) return a.begin > b.begin;
  if (HeadOf(a.kv.key) != HeadOf(b.kv.key)) return a.kv.key < b.kv.key;
  return RowKeyOf(kVersionsRow, a.kv.key) < RowKeyOf(kVersionsRow, b.kv.key);
}

std::string VersionRowKey(std::string_view key, ChangeId begin) {
  std::string row = RowKeyOf(kVersionsRow, key);
  AppendChange(~static_cast<uint64_t>(begin.main.value()), ~begin.sub, &row);
  return row;
}

std::string JournalRowKey(char kind, ChangeId id) {
  std::string row(1, kind);
  AppendChange(id.main.value(), id.sub, &row);
  return row;
}

template <typename Item>
Status Block<Item>::Load(std::string_view key, std::string_view value) {
  ProbeRead();
  key_.clear();
  items_.clear();
  ASSIGN_OR_RETURN(const auto row, DecodeRow<ExtendedRow>(key, value));
  if (row.plain_bytes > kMaxBackendValueBytes) return InvalidRow(key);
  plain_ = std::make_unique_for_overwrite<char[]>(row.plain_bytes);
  plain_bytes_ = Decompress(row.frame, plain_.get(), row.plain_bytes);
  if (ZSTD_getErrorCode(plain_bytes_) == ZSTD_error_memory_allocation)
    return OutOfMemoryError();
  if (plain_bytes_ != row.plain_bytes) return InvalidRow(key);
  FieldReader read({plain_.get(), plain_bytes_});
  items_.reserve(std::clamp<int64_t>(row.count, 0, 4096));
  for (Item previous; read.more(); previous = items_.back()) {
    ItemFields(read, items_.emplace_back(), previous);
  }
  if (!read.ok() || items_.empty() || std::ssize(items_) != row.count) {
    items_.clear();
    return InvalidRow(key);
  }
  if constexpr (std::is_same_v<Item, JournalEntry>) AddExtension(row, items_);
  key_ = key;
  usage_ = {row.owner, std::ssize(key) + std::ssize(value), row.count};
  return Status::Ok();
}
template class Block<Version>;
template class Block<JournalEntry>;

BlockEncoder::~BlockEncoder() { ZSTD_freeCCtx(context_); }

StatusOr<std::string> BlockEncoder::Encode(std::span<const Version> items,
                                           uint64_t owner) {
  WriteItems(items, &plain_);
  return Compress(
      {{.owner = owner,
        .count = std::ssize(items),
        .oldest =
            std::ranges::min_element(items, {}, &Version::end)->end.main}});
}

StatusOr<std::string> BlockEncoder::Encode(
    std::span<const JournalEntry> items) {
  WriteItems(items, &plain_);
  ExtendedRow row = {
      {.count = std::ssize(items), .oldest = items.front().id.main}};
  std::string ends((items.size() + 7) / 8, '\0'), places;
  for (size_t i = 0; i < items.size(); ++i) {
    if (items[i].ends_revision)
      ends[i / 8] = static_cast<char>(ends[i / 8] | 1 << i % 8);
    if (!BeginsRevision(items, i)) continue;
    const auto known = std::ranges::find(row.writers, items[i].writer);
    AppendVarint64(&places, known - row.writers.begin());
    if (known == row.writers.end()) row.writers.push_back(items[i].writer);
  }
  row.ends = ends;
  if (row.writers.size() > 1) row.places = places;
  return Compress(std::move(row));
}

StatusOr<std::string> BlockEncoder::Compress(ExtendedRow row) {
  if (context_ == nullptr) context_ = ZSTD_createCCtx();
  if (context_ == nullptr) return OutOfMemoryError();
  const size_t bound = ZSTD_compressBound(plain_.size());
  const auto frame = std::make_unique_for_overwrite<char[]>(bound);
  const size_t size = ZSTD_compressCCtx(
      context_, frame.get(), bound, plain_.data(), plain_.size(), kBlockLevel);
  if (ZSTD_isError(size) != 0) return OutOfMemoryError();
  row.plain_bytes = plain_.size();
  row.frame = {frame.get(), size};
  return EncodeRow(row);
}

Status VersionCursor::Seek(std::string_view key, ChangeId at) {
  const Version wanted = {.kv = {.key = key}, .begin = at};
  const std::vector<Version>& items = block_.items();
  if (get() == nullptr || Precedes(wanted, items.front()) ||
      Precedes(items.back(), wanted)) {
    row_->Seek(VersionRowKey(key, at));
    RETURN_IF_ERROR(Enter());
    if (get() == nullptr) return Status::Ok();
  }
  at_ = std::ranges::lower_bound(items, wanted, Precedes) - items.begin();
  return get() != nullptr ? Status::Ok() : InvalidRow(block_.key());
}

Status VersionCursor::Next() {
  if (++at_ < block_.items().size()) return Status::Ok();
  row_->Next();
  return Enter();
}

Status VersionCursor::Enter() {
  at_ = SIZE_MAX;
  if (!row_->Valid() || !row_->key().starts_with(kVersionsRow))
    return row_->status();
  at_ = 0;
  if (row_->key() == block_.key()) return Status::Ok();
  ++blocks_read_;
  RETURN_IF_ERROR(block_.Load(row_->key(), row_->value()));
  bytes_read_ += block_.plain_bytes();
  return Status::Ok();
}

// A view has no step back. So the greatest row is found byte by byte, each by
// bisection.
StatusOr<std::string> LastBlockHead(const View& view, const KeySpan& keys) {
  const std::string end = keys.end.empty()
                              ? std::string(1, kVersionsRow + 1)
                              : RowKeyOf(kVersionsRow, HeadOf(keys.end));
  const auto row = view.NewIterator(Table::kKept);
  Status status;
  std::string best;
  const auto reaches = [&](const std::string& from) {
    row->Seek(from);
    if (status.ok()) status = row->status();
    if (!status.ok() || !row->Valid() || row->key() >= end) return false;
    best = row->key();
    return true;
  };
  reaches(RowKeyOf(kVersionsRow, HeadOf(keys.begin)));
  for (size_t i = 1; i < best.size() && reaches(best + '\0'); ++i) {
    // The greatest row begins with best[0, i), and its next byte is below
    // `high`.
    for (int high = 256, step = 1; static_cast<uint8_t>(best[i]) + 1 < high;) {
      const int tried = static_cast<uint8_t>(best[i]) + step;
      if (!reaches(best.substr(0, i) + static_cast<char>(tried))) high = tried;
      step = (high - static_cast<uint8_t>(best[i])) / 2;
    }
  }
  RETURN_IF_ERROR(status);
  std::string head;
  for (size_t i = 1; i + 1 < best.size(); ++i) {  // undoes RowKeyOf
    const char byte = best[i];
    if (byte == '\0' && best[++i] != '\xff') break;
    head += byte;
  }
  return std::max(head, keys.begin);
}

Status ForEachJournalEntry(
    const View& view, Revision after,
    const std::function<bool(const JournalEntry&)>& visit) {
  Block<JournalEntry> block;
  return ForEachRow(view, JournalRowKey(kJournalRow, EndOf(after)),
                    [&](auto key, auto value) -> StatusOr<bool> {
                      RETURN_IF_ERROR(block.Load(key, value));
                      return std::ranges::all_of(
                          block.items(), [&](const JournalEntry& entry) {
                            return entry.id.main <= after || visit(entry);
                          });
                    });
}

StatusOr<Revision> ScanJournal(
    const View& view, Revision after, Revision until, WriterHash writer,
    const std::function<void(const JournalEntry&)>& visit, size_t* work) {
  constexpr size_t kScanWork = 4096;
  constexpr size_t kSkippedBlockWork = 32;
  const size_t work_max = *work + kScanWork;
  const auto matches = std::bind_front(&WriterHash::MayBe, writer);
  Block<JournalEntry> block;
  RETURN_IF_ERROR(ForEachRow(
      view, JournalRowKey(kJournalRow, EndOf(after)),
      [&](auto key, auto value) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const auto row, DecodeRow<ExtendedRow>(key, value));
        // The block's first revision may have begun in the one before.
        if (*work >= work_max) until = std::min(until, row.oldest);
        if (row.oldest > until) return false;
        *work += kSkippedBlockWork;
        if (!row.writers.empty() && std::ranges::none_of(row.writers, matches))
          return true;
        RETURN_IF_ERROR(block.Load(key, value));
        *work += block.items().size();
        for (const JournalEntry& entry : block.items()) {
          if (entry.id.main > until) return false;
          if (entry.id.main > after && matches(entry.writer)) visit(entry);
        }
        return true;
      }));
  return until;
}

}  // namespace strata::engine::keep
