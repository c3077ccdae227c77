#include "wal/format.h"

#include <algorithm>
#include <atomic>
#include <cstring>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/wire.h"
#include "wal/short_varint.h"

namespace strata::wal {
namespace {

enum RecordField : uint32_t { kType = 1, kCrc = 2, kData = 3 };
enum SnapshotField : uint32_t { kIndex = 1, kTerm = 2, kConfState = 3 };

constexpr uint64_t kPadFlag = uint64_t{0x80} << 56;
constexpr uint64_t kLengthMask = (uint64_t{1} << 56) - 1;

uint64_t PadBytes(uint64_t body_bytes) {
  return (kLengthBytes - body_bytes % kLengthBytes) % kLengthBytes;
}

uint64_t LengthField(uint64_t body_bytes) {
  const uint64_t pad = PadBytes(body_bytes);
  return pad == 0 ? body_bytes : body_bytes | kPadFlag | pad << 56;
}

constexpr size_t kMaxFrameHeadBytes = kLengthBytes + 4 * wire::kMaxHeadBytes;

// Stores what precedes a record's data, and returns the end of that. A mark is
// an earlier value of the field `crc`, of which every reader keeps the last.
inline char* StoreFrameHead(char* out, RecordType type, uint32_t crc,
                            size_t data_bytes, uint32_t sync_mark = 0) {
  char* const body = out + kLengthBytes;
  char* at = wire::StoreUint(body, kType, static_cast<uint64_t>(type));
  if (sync_mark != 0) at = wire::StoreUint(at, kCrc, sync_mark);
  at = wire::StoreUint(at, kCrc, crc);
  if (data_bytes > 0) at = wire::StoreLength(at, kData, data_bytes);
  StoreLittle64(out, LengthField(at - body + data_bytes));
  return at;
}

void AppendPadded(std::string* out, std::string_view head,
                  std::string_view data) {
  const size_t end = out->size() + RoundUpTo8(head.size() + data.size());
  // One allocation at most, so that a failure leaves no part of a record.
  if (end > out->capacity()) out->reserve(std::max(end, 2 * out->capacity()));
  out->append(head).append(data).resize(end);
}

void AppendFrame(std::string* out, RecordType type, uint32_t crc,
                 std::string_view data, uint32_t sync_mark = 0) {
  char head[kMaxFrameHeadBytes];
  const char* const at =
      StoreFrameHead(head, type, crc, data.size(), sync_mark);
  AppendPadded(out, {head, at}, data);
}

// The start of an entry record whose checksum is 0: a body of 8,192 bytes, of
// which 8,185 are data.
constexpr std::string_view kPlaceholder(
    "\x00\x20\0\0\0\0\0\0\x08\x02\x10\x00\x1a\xf9\x3f\0", 16);
constexpr uint64_t kPlaceholderFrameBytes = kLengthBytes + 8192;
// The same with a body of 65,536 bytes, for records of more than a page.
constexpr std::string_view kLongPlaceholder(
    "\0\0\x01\0\0\0\0\0\x08\x02\x10\x00\x1a\xf8\xff\x03", 16);
constexpr uint64_t kLongPlaceholderFrameBytes = kLengthBytes + 65536;
constexpr uint64_t kStoredPageBytes = 4096;

// Stores 16 bytes with one instruction, after all earlier stores and before all
// later ones.
void StoreHead(const char* from, char* out) {
  typedef char Head __attribute__((vector_size(16), aligned(8), may_alias));
  Head head;
  std::memcpy(&head, from, sizeof head);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  *reinterpret_cast<volatile Head*>(out) = head;
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

bool ParseBody(std::string_view body, Record* record) {
  wire::Reader reader(body);
  wire::Field field;
  uint32_t seen = 0;
  while (reader.Next(&field)) {
    const bool number = field.type == wire::Type::kVarint;
    if (field.number == kType && number) {
      record->type = static_cast<RecordType>(field.varint);
    } else if (field.number == kCrc && number && field.varint >> 32 == 0) {
      record->crc = static_cast<uint32_t>(field.varint);
    } else if (field.number == kData && field.type == wire::Type::kBytes) {
      record->data = field.bytes;
    } else {
      return false;
    }
    seen |= 1U << field.number;
  }
  constexpr uint32_t kNeeded = 1U << kType | 1U << kCrc;
  return reader.ok() && (seen & kNeeded) == kNeeded;
}

Frame Broken(std::string_view fault, uint64_t bytes) {
  Frame frame;
  frame.kind = Frame::Kind::kBroken;
  frame.fault = fault;
  frame.bytes = bytes;
  return frame;
}

}  // namespace

std::string_view RecordTypeName(RecordType type) {
  switch (type) {
    case RecordType::kMetadata:
      return "metadata";
    case RecordType::kEntry:
      return "entry";
    case RecordType::kState:
      return "state";
    case RecordType::kCrc:
      return "crc";
    case RecordType::kSnapshot:
      return "snapshot";
  }
  return "unknown";
}

// The highest bit is set, so that a mark always takes five bytes.
uint32_t SyncMark(uint64_t sequence, uint64_t offset) {
  char place[16];
  StoreLittle64(place, sequence);
  StoreLittle64(place + 8, offset);
  return crc32c::Value({place, sizeof place}) | uint32_t{1} << 31;
}

bool HasSyncMark(std::string_view segment, uint64_t sequence, uint64_t offset) {
  constexpr size_t kTypeBytes = 2;
  constexpr size_t kMarkBytes = 6;
  const uint64_t body = offset + kLengthBytes;
  if (body + kTypeBytes + kMarkBytes > segment.size() ||
      segment[body] != kType << 3 || segment[body + kTypeBytes] != kCrc << 3) {
    return false;
  }
  char mark[wire::kMaxHeadBytes];
  wire::StoreUint(mark, kCrc, SyncMark(sequence, offset));
  return std::memcmp(&segment[body + kTypeBytes], mark, kMarkBytes) == 0;
}

void AppendRecord(std::string* out, RecordType type, std::string_view data,
                  uint32_t* crc, uint32_t sync_mark) {
  *crc = crc32c::Extend(*crc, data);
  AppendFrame(out, type, *crc, data, sync_mark);
}

void AppendEntryRecord(std::string* out, const raft::Entry& entry,
                       uint32_t* crc, uint32_t sync_mark) {
  const EntryRecordHead head(entry, *crc, sync_mark);
  AppendPadded(out, head.bytes(), entry.data);
  *crc = head.crc();
}

void AppendCrcRecord(std::string* out, uint32_t crc) {
  AppendFrame(out, RecordType::kCrc, crc, {});
}

EntryRecordHead::EntryRecordHead(const raft::Entry& entry, uint32_t crc,
                                 uint32_t sync_mark) {
  char head[raft::kMaxEntryHeadBytes] = {};
  static_assert(kMaxFrameHeadBytes + sizeof head <= sizeof bytes_);
  const size_t head_bytes = raft::StoreEntryHead(head, entry) - head;
  crc_ = crc32c::Extend(crc32c::Extend(crc, {head, head_bytes}), entry.data);
  char* const at = StoreFrameHead(bytes_.data(), RecordType::kEntry, crc_,
                                  head_bytes + entry.data.size(), sync_mark);
  std::memcpy(at, head, sizeof head);
  size_ = at - bytes_.data() + head_bytes;
  record_bytes_ = RoundUpTo8(size_ + entry.data.size());
}

bool CanStoreRecords(uint64_t offset, uint64_t bytes, uint64_t segment_bytes) {
  // Pages are written back at different times, so the disk could get the real
  // head in one page and an unfinished copy in the next.
  static_assert(kStoredPageBytes + 2 * kSectorBytes <= kPlaceholderFrameBytes);
  return offset % kSectorBytes + kPlaceholder.size() <= kSectorBytes &&
         offset % kStoredPageBytes + bytes <= kStoredPageBytes &&
         offset + kPlaceholderFrameBytes <= segment_bytes;
}

bool CanStoreUnsyncedRecords(uint64_t offset, uint64_t bytes,
                             uint64_t segment_bytes) {
  return offset % kStoredPageBytes + kPlaceholder.size() <= kStoredPageBytes &&
         bytes + 2 * kSectorBytes <= kLongPlaceholderFrameBytes &&
         offset + kLongPlaceholderFrameBytes <= segment_bytes;
}

void StoreRecords(std::string_view records, char* out, std::string_view data) {
  const std::string_view placeholder =
      records.size() + data.size() <= kStoredPageBytes ? kPlaceholder
                                                       : kLongPlaceholder;
  StoreHead(placeholder.data(), out);
  records.copy(out + kPlaceholder.size(), records.size(), kPlaceholder.size());
  data.copy(out + records.size(), data.size());
  StoreHead(records.data(), out);
}

bool HasPlaceholder(std::string_view segment, uint64_t offset) {
  const std::string_view head = segment.substr(offset, kPlaceholder.size());
  return head == kPlaceholder || head == kLongPlaceholder;
}

bool ParseUsualFrame(std::string_view bytes, Frame* frame) {
  constexpr uint64_t kLeastBytes = 32;  // all loads stay within these
  if (bytes.size() < kLeastBytes) return false;
  const uint64_t length = LoadLittle64(bytes.data());
  const uint64_t body_bytes = length & kLengthMask;
  const char* const body = bytes.data() + kLengthBytes;
  uint64_t crc = 0;
  uint64_t data_bytes = 0;
  const char* const tag = LoadShortVarint(body + 3, &crc);
  const char* const data = LoadLengthVarint(tag + 1, &data_bytes);
  frame->bytes = kLengthBytes + body_bytes + PadBytes(body_bytes);
  if (length != LengthField(body_bytes) || frame->bytes > bytes.size() ||
      body[0] != kType << 3 || (body[1] & 0x80) != 0 || body[2] != kCrc << 3 ||
      crc >> 32 != 0 || *tag != (kData << 3 | 2) || data_bytes > body_bytes ||
      data - body + data_bytes != body_bytes) {
    return false;
  }
  frame->kind = Frame::Kind::kRecord;
  frame->record = {static_cast<RecordType>(body[1]),
                   static_cast<uint32_t>(crc),
                   {data, data_bytes}};
  return true;
}

Frame ParseFrame(std::string_view segment, uint64_t offset) {
  CHECK_EQ(offset % kLengthBytes, 0U);
  if (offset >= segment.size()) return Frame{};
  const uint64_t rest = segment.size() - offset;
  if (rest < kLengthBytes) {
    if (AllZero(segment.substr(offset))) return Frame{};
    return Broken("the file ends inside a length field", rest);
  }
  const uint64_t length = LoadLittle64(segment.data() + offset);
  if (length == 0) return Frame{};
  const uint64_t body_bytes = length & kLengthMask;
  if (length != LengthField(body_bytes) || body_bytes > kMaxBodyBytes) {
    return Broken("invalid record length", kLengthBytes);
  }
  const uint64_t bytes = kLengthBytes + body_bytes + PadBytes(body_bytes);
  if (bytes > rest) return Broken("the file ends inside a record", bytes);
  Frame frame;
  frame.bytes = bytes;
  if (!ParseBody(segment.substr(offset + kLengthBytes, body_bytes),
                 &frame.record)) {
    return Broken("invalid record", bytes);
  }
  frame.kind = Frame::Kind::kRecord;
  return frame;
}

uint32_t StoredCrc(std::string_view head) {
  wire::Reader reader(head.substr(std::min(head.size(), size_t{kLengthBytes}),
                                  kRecordHeadBytes - kLengthBytes));
  wire::Field field;
  uint64_t crc = 0;
  while (reader.Next(&field) && field.number != kData) {
    if (field.number == kCrc) crc = field.varint;
  }
  return static_cast<uint32_t>(crc);
}

std::string SegmentName::ToString() const {
  return Hex16(sequence) + "-" + Hex16(first_index.value()) + ".wal";
}

std::optional<SegmentName> SegmentName::Parse(std::string_view name) {
  if (name.size() != 37) return std::nullopt;
  const auto sequence = ParseHex16(name.substr(0, 16));
  const auto index = ParseHex16(name.substr(17, 16));
  if (!sequence || !index) return std::nullopt;
  const SegmentName parsed{.sequence = *sequence,
                           .first_index = LogIndex(*index)};
  if (parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string LogPlace::SyncedText() const {
  return Format("the log was synced up to offset {} (entry {})", offset,
                last_index);
}

std::string EncodeSnapshot(const WalSnapshot& snapshot) {
  std::string out;
  wire::AppendUint(&out, kIndex, snapshot.index.value());
  wire::AppendUint(&out, kTerm, snapshot.term.value());
  if (snapshot.conf_state.has_value()) {
    wire::AppendBytes(&out, kConfState,
                      raft::EncodeConfState(*snapshot.conf_state));
  }
  return out;
}

StatusOr<WalSnapshot> DecodeSnapshot(std::string_view bytes) {
  WalSnapshot snapshot;
  wire::Reader reader(bytes);
  wire::Field field;
  uint32_t seen = 0;
  while (reader.Next(&field)) {
    if (field.number == kIndex && field.type == wire::Type::kVarint) {
      snapshot.index = LogIndex(field.varint);
    } else if (field.number == kTerm && field.type == wire::Type::kVarint) {
      snapshot.term = Term(field.varint);
    } else if (field.number == kConfState && field.type == wire::Type::kBytes) {
      ASSIGN_OR_RETURN(snapshot.conf_state, raft::DecodeConfState(field.bytes));
    } else {
      return DataLossError("invalid walpb.Snapshot");
    }
    seen |= 1U << field.number;
  }
  constexpr uint32_t kNeeded = 1U << kIndex | 1U << kTerm;
  if (!reader.ok() || (seen & kNeeded) != kNeeded) {
    return DataLossError("invalid walpb.Snapshot");
  }
  return snapshot;
}

}  // namespace strata::wal
