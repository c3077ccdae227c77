#include "wal/tail.h"

#include <algorithm>
#include <cstring>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "wal/format.h"

namespace strata::wal {
namespace {

// Returns the offset at which the trailing zeros begin.
size_t EndOfData(std::string_view segment) {
  constexpr size_t kBlock = 4096;
  size_t end = segment.size();
  while (end >= kBlock && AllZero(segment.substr(end - kBlock, kBlock))) {
    end -= kBlock;
  }
  return segment.substr(0, end).find_last_not_of('\0') + 1;
}

uint64_t SectorEnd(uint64_t offset) {
  return (offset / kSectorBytes + 1) * kSectorBytes;
}

// Decodes the length field at `offset`.
uint64_t BodyBytes(std::string_view segment, uint64_t offset) {
  return LoadLittle64(segment.data() + offset) & ((uint64_t{1} << 56) - 1);
}

// Whether a sector's share of [begin, end) is all zeros or beyond the file's
// end: it may never have been written.
bool MissesSector(std::string_view segment, uint64_t begin, uint64_t end) {
  if (end > segment.size()) return true;
  for (uint64_t at = begin; at < end;) {
    const uint64_t next = std::min(SectorEnd(at), end);
    if (AllZero(segment.substr(at, next - at))) return true;
    at = next;
  }
  return false;
}

// Whether the start of a body, which was written because it shares the length
// field's sector, is consistent with `body_bytes`: type, perhaps a sync mark,
// crc, then data that fills the rest.
bool BodyFitsLength(std::string_view start, uint64_t body_bytes) {
  uint64_t type = 0;
  uint64_t crc = 0;
  uint64_t data_bytes = 0;
  std::string_view rest = start;
  if (rest.size() < 16) return true;  // may continue in a missing sector
  if (!ConsumeVarint64(&rest, &type) || type != 0x08) return false;
  if (!ConsumeVarint64(&rest, &type)) return false;
  if (!ConsumeVarint64(&rest, &crc) || crc != 0x10) return false;
  if (!ConsumeVarint64(&rest, &crc)) return false;
  if (start.size() - rest.size() < body_bytes && rest.starts_with('\x10')) {
    if (start.size() < 24) return true;  // as above, with a mark
    rest.remove_prefix(1);
    if (!ConsumeVarint64(&rest, &crc)) return false;
  }
  if (start.size() - rest.size() == body_bytes) return true;  // no data
  if (!ConsumeVarint64(&rest, &type) || type != 0x1a) return false;
  if (!ConsumeVarint64(&rest, &data_bytes)) return false;
  return start.size() - rest.size() + data_bytes == body_bytes;
}

// Whether a crash during its write could have left the record at `offset` in
// this state.
bool LooksTorn(std::string_view segment, uint64_t offset) {
  if (HasPlaceholder(segment, offset)) return true;
  const Frame frame = ParseFrame(segment, offset);
  const uint64_t sector_end =
      std::min<uint64_t>(SectorEnd(offset), segment.size());
  if (frame.kind == Frame::Kind::kNone) {
    return AllZero(segment.substr(offset, sector_end - offset));
  }
  if (sector_end - offset < kLengthBytes) return true;
  if (frame.bytes <= kLengthBytes) return false;  // invalid length
  const uint64_t body = offset + kLengthBytes;
  const uint64_t body_end = offset + frame.bytes;
  const uint64_t sure_end = std::min(sector_end, body_end);
  const std::string_view sure = segment.substr(body, sure_end - body);
  return BodyFitsLength(sure, BodyBytes(segment, offset)) &&
         MissesSector(segment, body, body_end);
}

// The offset of two records at or after `from` that follow one another by their
// checksums, or 0.
uint64_t FindLaterRecords(std::string_view segment, uint64_t from) {
  for (uint64_t at = from; at < segment.size(); at += kLengthBytes) {
    const Frame first = ParseFrame(segment, at);
    if (first.kind != Frame::Kind::kRecord) continue;
    const Frame second = ParseFrame(segment, at + first.bytes);
    if (second.kind == Frame::Kind::kRecord && !second.record.data.empty() &&
        crc32c::Extend(first.record.crc, second.record.data) ==
            second.record.crc) {
      return at;
    }
  }
  return 0;
}

}  // namespace

uint64_t ConfirmedBytes(std::string_view segment, uint64_t offset) {
  constexpr uint64_t kStartBytes = 32;
  const uint64_t bytes = ParseFrame(segment, offset).bytes;
  const uint64_t body = offset + kLengthBytes;
  if (bytes <= kLengthBytes || body + kStartBytes > segment.size()) return 0;
  const bool agrees = BodyFitsLength(segment.substr(body, kStartBytes),
                                     BodyBytes(segment, offset));
  return agrees ? bytes : 0;
}

bool HasWrongLength(std::string_view segment, uint64_t offset) {
  const uint64_t next = SectorEnd(offset);
  return next + kSectorBytes <= segment.size() &&
         !AllZero(segment.substr(offset, kLengthBytes)) &&
         !AllZero(segment.substr(next, kLengthBytes)) &&
         ConfirmedBytes(segment, offset) == 0;
}

Tail ExamineTail(std::string_view segment, uint64_t sequence, uint64_t offset,
                 uint64_t max_batch_bytes) {
  if (offset >= segment.size()) return Tail{};
  const size_t end = EndOfData(segment);
  if (end <= offset) return Tail{};
  Tail tail;
  tail.end = end;
  if (offset == 0) {
    tail.kind = Tail::Kind::kDamaged;
    tail.why = "the segment has no header";
    return tail;
  }
  if (!LooksTorn(segment, offset)) {
    tail.kind = Tail::Kind::kDamaged;
    tail.why = "all sectors of the record were written";
    return tail;
  }
  for (uint64_t at = offset + kLengthBytes; at < end; at += kLengthBytes) {
    if (!HasSyncMark(segment, sequence, at)) continue;
    tail.kind = Tail::Kind::kDamaged;
    tail.why = Format("the log was synced up to offset {}", at);
    return tail;
  }
  // A record that is larger than a batch may hold anything, even another log.
  const uint64_t beyond = std::max(
      (offset + max_batch_bytes + kLengthBytes) / kLengthBytes * kLengthBytes,
      offset + ConfirmedBytes(segment, offset));
  const uint64_t later = FindLaterRecords(segment, beyond);
  if (later != 0) {
    tail.kind = Tail::Kind::kDamaged;
    tail.why = Format("there are later records at offset {}", later);
    return tail;
  }
  tail.kind = Tail::Kind::kTorn;
  tail.why = "torn write";
  return tail;
}

}  // namespace strata::wal
