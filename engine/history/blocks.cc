#include "engine/history/blocks.h"

#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <array>
#include <type_traits>
#include <utility>

#include "base/shortage.h"
#include "base/thread_spares.h"
#include "engine/index/key_record.h"
#include "engine/index/read_probe.h"

namespace strata::engine::keep {
namespace {

// The lowest zstd level whose window spans a whole block of large values.
constexpr int kBlockLevel = 3;

// Which optional fields a version has.
constexpr uint64_t kDeletedFlag = 1;
constexpr uint64_t kAuthorFlag = 2;
constexpr uint64_t kDeleteAuthorFlag = 4;

void Relative(auto& io, ChangeId& id, const ChangeId& base) {
  int64_t main = id.main.value();
  Relative(io, main, base.main.value());
  id.main = Revision(main);
  io(id.sub);
}

// The fields that usually repeat from version to version are next to the value,
// so that one match of the compressor covers both.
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

// This function is flattened so that the FieldReader stays in registers.
template <typename Item>
[[gnu::flatten]] bool ReadItems(std::string_view plain, std::span<Item> items) {
  FieldReader read(plain);
  const Item none;
  const Item* previous = &none;
  for (Item& item : items)
    ItemFields(read, item, *std::exchange(previous, &item));
  return read.ok() && !read.more();
}

bool BeginsRevision(std::span<const JournalEntry> items, size_t i) {
  return i == 0 || items[i].id.main != items[i - 1].id.main;
}

constexpr size_t kWriterBytes = 4;
constexpr size_t kWriterBitsBytes = 64;

std::array<size_t, 2> BitsOf(size_t hash) {
  return {hash % 256, 256 + hash / 256};
}

WriterHash WriterAt(std::string_view writers, size_t place) {
  if (place >= writers.size() / kWriterBytes) return {};
  const uint32_t both = LoadLittle32(&writers[place * kWriterBytes]);
  return {static_cast<uint16_t>(both), static_cast<uint16_t>(both >> 16)};
}

// Returns the index of `writer` in `writers`, and appends it if it is new.
size_t PlaceOf(WriterHash writer, std::string* writers) {
  size_t place = 0;
  for (; place < writers->size() / kWriterBytes; ++place) {
    if (WriterAt(*writers, place) == writer) return place;
  }
  writers->resize(writers->size() + kWriterBytes);
  StoreLittle32(&(*writers)[place * kWriterBytes],
                writer.by | uint32_t{writer.user} << 16);
  return place;
}

std::string TimesOf(std::span<const JournalEntry> items) {
  std::string times;
  FieldWriter write(&times);
  JournalEntry previous;
  for (JournalEntry item : items) {
    if (item.id.main == previous.id.main) continue;
    int64_t revision = item.id.main.value();
    Relative(write, revision, previous.id.main.value());
    Relative(write, item.micros, previous.micros);
    previous = item;
  }
  return times;
}

std::string KeyHash(std::string_view key) {
  const uint32_t hash = crc32c::Value(key);
  return {static_cast<char>(hash), static_cast<char>(hash >> 8)};
}

// Fills in the fields of the journal's entries that `row` stores outside its
// compressed frame.
void AddExtension(const JournalRow& row, std::span<JournalEntry> items) {
  for (size_t i = 0; i < std::min(items.size(), 8 * row.ends.size()); ++i)
    items[i].ends_revision = (row.ends[i / 8] >> i % 8 & 1) != 0;
  FieldReader places(row.places);
  size_t place = 0;
  for (size_t i = 0; i < items.size(); ++i) {
    if (BeginsRevision(items, i) && places.more()) places(place);
    items[i].writer = WriterAt(row.writers, place);
    if (row.born > Revision()) items[i].created = kNever;
  }
  for (FieldReader lives(row.lives); lives.more();) {
    int64_t life = 0;
    lives(place, life);
    if (place < items.size() && life >= 0 &&
        life <= items[place].id.main.value())
      items[place].created = items[place].id.main - life;
  }
}

// Creating a zstd context queries the CPU's features, which in a virtual
// machine takes as long as decompressing a block. So contexts are reused, by
// all stores of the process.
size_t Decompress(std::string_view frame, char* out, size_t size) {
  using Context = std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)>;
  static auto* const spares =
      new ThreadSpares<Context>;  // outlives all threads
  std::unique_ptr<Context> context = spares->Take();
  if (context == nullptr)
    context =
        std::make_unique<Context>(Context(ZSTD_createDCtx(), ZSTD_freeDCtx));
  if (*context == nullptr) return 0 - size_t{ZSTD_error_memory_allocation};
  size = ZSTD_decompressDCtx(context->get(), out, size, frame.data(),
                             frame.size());
  spares->Return(std::move(context));
  return size;
}

void AppendChange(uint64_t main, uint32_t sub, std::string* row) {
  AppendBig64(row, main);
  row->resize(row->size() + sizeof sub);
  StoreBig32(row->data() + row->size() - sizeof sub, sub);
}

}  // namespace

bool Precedes(const Version& a, const Version& b) {
  const int order = a.kv.key.compare(b.kv.key);
  if (order == 0) return a.begin > b.begin;
  if (a.kv.key.size() <= kKeepPrefixBytesMax ||
      HeadOf(a.kv.key) != HeadOf(b.kv.key))
    return order < 0;
  return RowKeyOf(kVersionsRow, a.kv.key) < RowKeyOf(kVersionsRow, b.kv.key);
}

std::string VersionRowKey(uint64_t run, std::string_view key, ChangeId begin) {
  std::string row = RowKeyOf(kVersionsRow, key);
  if (run != kBaseRun) row.replace(0, 1, RunPrefix(run));
  AppendVersionId(begin, &row);
  return row;
}

std::string RunPrefix(uint64_t run) {
  std::string prefix(1, run == kBaseRun ? kVersionsRow : kBufferedRow);
  if (run != kBaseRun) AppendBig64(&prefix, run);
  return prefix;
}

uint64_t RunOf(std::string_view row_key) {
  return row_key.starts_with(kBufferedRow) && row_key.size() > sizeof(uint64_t)
             ? LoadBig64(&row_key[1])
             : kBaseRun;
}

// The bits are inverted, so that a key's newest version sorts first.
void AppendVersionId(ChangeId begin, std::string* row_key) {
  AppendChange(~static_cast<uint64_t>(begin.main.value()), ~begin.sub, row_key);
}

bool VersionsRow::MayHave(std::string_view key) const {
  return hashes.empty() || hashes.find(KeyHash(key)) != std::string_view::npos;
}

bool JournalRow::MayHave(WriterHash writer) const {
  for (size_t i = 0; i < writers.size() / kWriterBytes; ++i) {
    if (writer.MayBe(WriterAt(writers, i))) return true;
  }
  return writers.empty();
}

void SummaryRow::Add(WriterHash writer) {
  writer_bits.resize(kWriterBitsBytes);
  for (const uint16_t hash : {writer.by, writer.user}) {
    if (hash == 0) writer_bits.assign(kWriterBitsBytes, '\xff');
    for (const size_t bit : BitsOf(hash))
      writer_bits[bit / 8] =
          static_cast<char>(writer_bits[bit / 8] | 1 << bit % 8);
  }
}

bool SummaryRow::MayHave(WriterHash writer) const {
  const auto has = [this](uint16_t hash) {
    return hash == 0 || std::ranges::all_of(BitsOf(hash), [this](size_t bit) {
             return (writer_bits[bit / 8] >> bit % 8 & 1) != 0;
           });
  };
  return writer_bits.size() != kWriterBitsBytes ||
         (has(writer.by) && has(writer.user));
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
  key_words_ = {};
  items_.clear();
  constexpr bool kIsJournal = std::is_same_v<Item, JournalEntry>;
  using Row = std::conditional_t<kIsJournal, JournalRow, BlockRow>;
  ASSIGN_OR_RETURN(const auto row, DecodeRow<Row>(key, value));
  // Each zstd block within a frame takes at least four bytes, so the frame's
  // size bounds the decompressed size. A faulty row thus cannot cause a huge
  // allocation.
  if (row.plain_bytes >
      std::min<uint64_t>(kMaxBackendValueBytes,
                         row.frame.size() / 4 * ZSTD_BLOCKSIZE_MAX))
    return InvalidRow(key);
  plain_ = std::make_unique_for_overwrite<char[]>(row.plain_bytes);
  plain_bytes_ = Decompress(row.frame, plain_.get(), row.plain_bytes);
  if (ZSTD_getErrorCode(plain_bytes_) == ZSTD_error_memory_allocation)
    return OutOfMemoryError();
  constexpr size_t kItemBytesMin = 4;
  if (plain_bytes_ != row.plain_bytes || row.count <= 0 ||
      std::cmp_greater(row.count, plain_bytes_ / kItemBytesMin))
    return InvalidRow(key);
  items_.resize(row.count);
  if (!ReadItems<Item>({plain_.get(), plain_bytes_}, items_)) {
    items_.clear();
    return InvalidRow(key);
  }
  if constexpr (kIsJournal) {
    AddExtension(row, items_);
    key_words_.Assign(items_);
  }
  key_ = key;
  usage_ = {row.owner, std::ssize(key) + std::ssize(value), row.count};
  return Status::Ok();
}

template <>
void Block<Version>::Narrow(Revision at) {
  narrowed_to_ = at;
  std::erase_if(items_, [at](const Version& version) {
    return version.begin.main > at || version.end.main <= at;
  });
  std::string plain;
  WriteItems<Version>(items_, &plain);
  plain_ = std::make_unique_for_overwrite<char[]>(plain.size());
  plain_bytes_ = plain.copy(plain_.get(), plain.size());
  items_ = std::vector<Version>(items_.size());
  ReadItems<Version>({plain_.get(), plain_bytes_}, items_);
}

template class Block<Version>;
template class Block<JournalEntry>;

BlockEncoder::~BlockEncoder() { ZSTD_freeCCtx(context_); }

StatusOr<std::string> BlockEncoder::Encode(std::span<const Version> items,
                                           uint64_t owner) {
  WriteItems(items, &plain_);
  VersionsRow row = {
      {.owner = owner, .count = std::ssize(items), .oldest = kNever},
      kNever,
      Revision()};
  std::string hashes;
  std::string_view key;
  for (const Version& version : items) {
    row.oldest = std::min(row.oldest, version.end.main);
    row.born = std::min(row.born, version.begin.main);
    row.died = std::max(row.died, version.end.main);
    if (std::exchange(key, version.kv.key) != version.kv.key)
      hashes += KeyHash(key);
  }
  row.hashes = hashes;
  return Compress(row);
}

StatusOr<std::string> BlockEncoder::Encode(
    std::span<const JournalEntry> items) {
  WriteItems(items, &plain_);
  JournalRow row = {
      {.count = std::ssize(items), .oldest = items.front().id.main}};
  row.born = std::ranges::min(items, {}, &JournalEntry::created).created;
  std::string ends((items.size() + 7) / 8, '\0'), writers, places, lives;
  FieldWriter write_life(&lives);
  for (size_t i = 0; i < items.size(); ++i) {
    if (items[i].ends_revision)
      ends[i / 8] = static_cast<char>(ends[i / 8] | 1 << i % 8);
    if (row.born > Revision() && items[i].created != kNever)
      write_life(i, items[i].id.main - items[i].created);
    if (BeginsRevision(items, i))
      AppendVarint64(&places, PlaceOf(items[i].writer, &writers));
  }
  row.ends = ends;
  row.writers = writers;
  if (writers.size() > kWriterBytes) row.places = places;
  row.lives = lives;
  const std::string times = TimesOf(items);
  row.times = times;
  return Compress(row);
}

template <typename Row>
StatusOr<std::string> BlockEncoder::Compress(Row row) {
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

}  // namespace strata::engine::keep
