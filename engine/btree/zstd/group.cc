#include "engine/btree/zstd/group.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "engine/backend.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {
namespace {

// The zero byte and the checksum.
constexpr size_t kElementPrefixBytes = 5;
// Follows them in a group. A single row has a varint there, and none is encoded
// like this.
constexpr std::string_view kGroupMark("\x80\x00", 2);

// A codec and a checksum.
constexpr size_t kSumBytes = 5;

// The bits of an entry's first byte.
constexpr uint8_t kCodecBits = 0x03;
constexpr uint8_t kSummed = 0x03;  // the codec follows, with a checksum
constexpr uint8_t kOtherDictionary = 0x04;
constexpr uint8_t kRevisionBits = 0x18;
constexpr uint8_t kFirstVersion = 0x08;
constexpr uint8_t kLaterVersion = 0x10;
constexpr uint8_t kKeyBits = 0x60;
constexpr uint8_t kNextSub = 0x00;
constexpr uint8_t kNextMain = 0x20;
constexpr uint8_t kLaterKey = 0x40;
constexpr uint8_t kLiteralKey = 0x60;
constexpr uint8_t kTombstoneBit = 0x80;

// A read verifies and searches a whole group, and an erasure rewrites it. So a
// group takes one page of at most this size, or up to kMaxGroupPages if it
// would otherwise leave more than an eighth of its pages unused.
constexpr uint32_t kMaxGroupPageBytes = 4096;
constexpr uint64_t kMaxGroupPages = 8;

bool ConsumeSized(std::string_view* in, std::string_view* bytes) {
  uint64_t size = 0;
  if (!ConsumeVarint64(in, &size) || size > in->size()) return false;
  *bytes = in->substr(0, size);
  in->remove_prefix(size);
  return true;
}

bool ConsumeSum(std::string_view* in, StoredRow* row) {
  if (in->size() < kSumBytes) return false;
  row->codec = static_cast<RowCodec>(in->front());
  row->plain_crc = LoadLittle32(in->data() + 1);
  in->remove_prefix(kSumBytes);
  return row->codec != RowCodec::kNone;
}

// Reads a varint of one or two bytes. Sets the highest bit of
// `*longer` if it has more.
inline uint32_t TakeShortVarint(const uint8_t** at, uint8_t* longer) {
  const uint32_t low = (*at)[0];
  ++*at;
  if (low < 0x80) return low;
  const uint32_t high = *(*at)++;
  *longer |= high;
  return (low & 0x7f) | high << 7;
}

// Reads ten bytes at most.
inline void SkipVarint(const uint8_t** at) {
  for (int left = 9; *(*at)++ >= 0x80 && left > 0;) --left;
}

// Keeps a wrong size from causing a large allocation.
bool HasPossibleSize(const StoredRow& row) {
  // A block of a frame takes at least four bytes.
  const uint64_t blocks =
      row.codec == RowCodec::kBlock ? 1 : row.bytes.size() / 4;
  return row.size <=
         std::min(blocks * ZSTD_BLOCKSIZE_MAX, kMaxBackendValueBytes);
}

}  // namespace

bool IsGroup(std::string_view value) {
  return IsCompressedElement(value) && value.size() > kElementPrefixBytes &&
         value.substr(kElementPrefixBytes).starts_with(kGroupMark);
}

ElementRows::ElementRows(std::string_view key, std::string_view value,
                         bool file_is_compressed)
    : valid_(true), literal_key_(key), row_(StoredRow::Plain(value)) {
  if (!file_is_compressed || !IsCompressedElement(value)) return;
  rest_ = value.substr(std::min(value.size(), kElementPrefixBytes));
  if (rest_.empty() || LoadLittle32(value.data() + 1) != crc32c::Value(rest_)) {
    valid_ = false;
  } else if (IsGroup(value)) {
    rest_.remove_prefix(kGroupMark.size());
    valid_ = ReadEntry() && (key.empty() || this->key() == key);
  } else {
    valid_ = ReadSingleRow();
  }
  damaged_ = !valid_;
}

Status ElementRows::status() const {
  return damaged_ ? DataLossError("a compressed row is damaged") : Status::Ok();
}

void ElementRows::Next() {
  const bool more = !rest_.empty();
  valid_ = more && ReadEntry();
  damaged_ = more && !valid_;
}

void ElementRows::SkipTowards(KeyParts key) {
  // More than the loop reads of one entry.
  constexpr ptrdiff_t kEntryHeaderBytes = 48;
  const auto* entry = reinterpret_cast<const uint8_t*>(rest_.data());
  const uint8_t* const end = entry + rest_.size();
  KeyParts parts = parts_;
  while (end - entry >= kEntryHeaderBytes) {
    const uint8_t* at = entry;
    const uint8_t form = *at++;
    uint8_t longer = 0;
    KeyParts next = {parts.main, parts.sub + 1};
    if ((form & kKeyBits) == kNextMain) next = {parts.main + 1, 0};
    if ((form & (kLaterKey | kOtherDictionary)) != 0) {
      if ((form & (kKeyBits | kOtherDictionary)) != kLaterKey) break;
      next.main += TakeShortVarint(&at, &longer);
      next.sub = TakeShortVarint(&at, &longer);
    }
    if (next.main > key.main || (next.main == key.main && next.sub >= key.sub))
      break;
    if ((form & kCodecBits) != 0) {
      if ((form & kCodecBits) == kSummed) at += kSumBytes;
      if ((form & kLaterVersion) != 0) {
        SkipVarint(&at);
        SkipVarint(&at);
      }
      SkipVarint(&at);
    }
    const uint32_t bytes = TakeShortVarint(&at, &longer);
    if (longer >= 0x80 || bytes > end - at) break;
    entry = at + bytes;
    parts = next;
  }
  parts_ = parts;
  rest_.remove_prefix(rest_.size() - (end - entry));
}

void ElementRows::Seek(std::string_view key) {
  const std::optional<KeyParts> parts = KeyParts::Of(key);
  while (Valid() && KeyLess(this->key(), key)) {
    if (parts) SkipTowards(*parts);
    Next();
  }
}

std::optional<StoredRow> ElementRows::FindUnverified(std::string_view value,
                                                     KeyParts key) {
  if (!IsCompressedElement(value)) return StoredRow::Plain(value);
  if (!IsGroup(value)) return std::nullopt;
  PrefetchLines(value.data(),
                std::min<size_t>(value.size(), kMaxGroupPageBytes));
  ElementRows rows;
  rows.rest_ = value.substr(kElementPrefixBytes + kGroupMark.size());
  for (; rows.ReadEntry(); rows.SkipTowards(key)) {
    if (rows.parts_.main != key.main || rows.parts_.sub != key.sub) continue;
    if (rows.row_.codec == RowCodec::kFrame) break;
    return rows.row_;
  }
  return std::nullopt;
}

bool ElementRows::ReadSingleRow() {
  uint64_t id = 0;
  if (!ConsumeVarint64(&rest_, &id) || !ConsumeVarint64(&rest_, &row_.size)) {
    return false;
  }
  row_.codec = RowCodec::kFrame;
  row_.dictionary = DictionaryId{id};
  row_.bytes = std::exchange(rest_, {});
  return HasPossibleSize(row_);
}

bool ElementRows::ReadEntry() {
  if (rest_.empty()) return false;
  const auto form = static_cast<uint8_t>(rest_.front());
  rest_.remove_prefix(1);
  if (!ReadKey(form)) return false;
  row_ = {.codec = static_cast<RowCodec>(form & kCodecBits)};
  if (row_.codec == RowCodec::kNone) {
    if (!ConsumeSized(&rest_, &row_.bytes)) return false;
    row_.size = row_.bytes.size();
    return true;
  }
  if ((form & kCodecBits) == kSummed && !ConsumeSum(&rest_, &row_))
    return false;
  if ((form & kOtherDictionary) != 0) {
    uint64_t id = 0;
    if (!ConsumeVarint64(&rest_, &id)) return false;
    dictionary_ = DictionaryId{id};
  }
  row_.dictionary = dictionary_;
  return row_.codec <= RowCodec::kFrame && ReadRevisions(form) &&
         ConsumeVarint64(&rest_, &row_.size) &&
         ConsumeSized(&rest_, &row_.bytes) && HasPossibleSize(row_);
}

bool ElementRows::ReadKey(uint8_t form) {
  uint64_t step = 1;
  switch (form & kKeyBits) {
    case kNextSub:
      step = 0;
      ++parts_.sub;
      break;
    case kNextMain:
      parts_.sub = 0;
      break;
    case kLaterKey:
      if (!ConsumeVarint64(&rest_, &step)) return false;
      if (!ConsumeVarint64(&rest_, &parts_.sub)) return false;
      break;
    default:
      key_bytes_ = 0;
      return ConsumeSized(&rest_, &literal_key_);
  }
  parts_.main += step;
  StoreBig64(key_.data(), parts_.main);
  key_[8] = '_';
  StoreBig64(key_.data() + 9, parts_.sub);
  key_[KeyParts::kBytes] = 't';
  key_bytes_ = KeyParts::kBytes + ((form & kTombstoneBit) != 0 ? 1 : 0);
  return true;
}

bool ElementRows::ReadRevisions(uint8_t form) {
  const int kind = form & kRevisionBits;
  if (kind == 0) return true;
  uint64_t age = 0;
  uint64_t version = 1;
  const bool valid = kind == kFirstVersion ||
                     (kind == kLaterVersion && ConsumeVarint64(&rest_, &age) &&
                      ConsumeVarint64(&rest_, &version));
  row_.revisions = {parts_.main - age, parts_.main, version};
  return valid && key_bytes_ > 0;
}

void GroupBuilder::AppendEntryHeader(std::string_view key, const StoredRow& row,
                                     std::string* out) const {
  const size_t form_at = out->size();
  out->push_back('\0');
  int form = static_cast<int>(row.codec);
  const std::optional<KeyParts> parts = KeyParts::Of(key);
  if (!parts) {
    form |= kLiteralKey;
    AppendVarint64(out, key.size());
    *out += key;
  } else if (parts->main == parts_.main + 1 && parts->sub == 0) {
    form |= kNextMain;
  } else if (parts->main != parts_.main || parts->sub != parts_.sub + 1) {
    form |= kLaterKey;
    AppendVarint64(out, parts->main - parts_.main);
    AppendVarint64(out, parts->sub);
  }
  if (parts && parts->tombstone) form |= kTombstoneBit;
  if (row.codec != RowCodec::kNone) {
    if (row.plain_crc) {
      form |= kSummed;
      std::array<char, kSumBytes> sum = {static_cast<char>(row.codec)};
      StoreLittle32(sum.data() + 1, *row.plain_crc);
      out->append(sum.data(), sum.size());
    }
    if (row.dictionary != dictionary_) {
      form |= kOtherDictionary;
      AppendVarint64(out, static_cast<uint64_t>(row.dictionary));
    }
    const auto& [create, mod, version] = row.revisions;
    if (mod != 0 && create == mod && version == 1) {
      form |= kFirstVersion;
    } else if (mod != 0) {
      form |= kLaterVersion;
      AppendVarint64(out, mod - create);
      AppendVarint64(out, version);
    }
    AppendVarint64(out, row.size);
  }
  AppendVarint64(out, row.bytes.size());
  (*out)[form_at] = static_cast<char>(form);
}

size_t GroupBuilder::BytesWith(std::string_view key, const StoredRow& row) {
  scratch_.clear();
  AppendEntryHeader(key, row, &scratch_);
  return bytes_.size() + scratch_.size() + row.bytes.size();
}

void GroupBuilder::Add(std::string_view key, const StoredRow& row) {
  if (empty()) {
    first_key_ = key;
    bytes_.assign(kElementPrefixBytes, '\0').append(kGroupMark);
  }
  AppendEntryHeader(key, row, &bytes_);
  bytes_ += row.bytes;
  parts_ = KeyParts::Of(key).value_or(parts_);
  if (row.codec != RowCodec::kNone) dictionary_ = row.dictionary;
}

std::string_view GroupBuilder::Finish() {
  const std::string_view group = bytes_;
  StoreLittle32(bytes_.data() + 1,
                crc32c::Value(group.substr(kElementPrefixBytes)));
  return group;
}

void GroupBuilder::Clear() {
  bytes_.clear();
  first_key_.clear();
  parts_ = {};
  dictionary_ = DictionaryId::kNone;
}

GroupPacker::GroupPacker(uint32_t page_size, Emit emit)
    : page_size_(std::min(page_size, kMaxGroupPageBytes)),
      emit_(std::move(emit)) {}

Status GroupPacker::Add(std::string_view key, const StoredRow& row) {
  // A group would save next to nothing, and a read would have to copy the row.
  if (row.codec == RowCodec::kNone && row.size > page_size_ &&
      !IsCompressedElement(row.bytes)) {
    return AddPlain(key, row.bytes);
  }
  if (!group_.empty() && EndsBefore(key, row)) RETURN_IF_ERROR(Flush());
  group_.Add(key, row);
  return Status::Ok();
}

Status GroupPacker::AddPlain(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(Flush());
  if (!IsCompressedElement(value)) return emit_(key, value);
  group_.Add(key, StoredRow::Plain(value));
  return Status::Ok();
}

bool GroupPacker::EndsBefore(std::string_view key, const StoredRow& row) {
  const size_t around =
      kHeaderBytes + kElementBytes + group_.first_key().size();
  const uint64_t used = around + group_.bytes();
  const uint64_t pages = PagesForBytes(used, page_size_);
  const uint64_t pages_with_row =
      PagesForBytes(around + group_.BytesWith(key, row), page_size_);
  return pages_with_row > kMaxGroupPages ||
         (pages_with_row > pages && used * 8 >= pages * page_size_ * 7);
}

Status GroupPacker::Flush() {
  if (group_.empty()) return Status::Ok();
  Status status = emit_(group_.first_key(), group_.Finish());
  group_.Clear();
  return status;
}

}  // namespace strata::engine::btree
