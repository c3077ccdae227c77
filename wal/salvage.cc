#include "wal/salvage.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "wal/tail.h"

namespace strata::wal {
namespace {

// A segment of a gigabyte may end with the largest record.
constexpr uint64_t kLargestSegmentBytes = (uint64_t{1} << 30) + kMaxBodyBytes;

// Reads the start of a file. Blocks that the disk cannot read are filled with
// invalid bytes, so that they count as damaged records.
StatusOr<std::string> ReadDespiteErrors(Env* env, const std::string& path,
                                        uint64_t limit) {
  constexpr size_t kBlockBytes = 4096;
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string bytes(std::min(size, limit), '\0');
  if (file->ReadAt(0, bytes.size(), bytes.data()).ok()) return bytes;
  for (size_t at = 0; at < bytes.size(); at += kBlockBytes) {
    const size_t count = std::min(kBlockBytes, bytes.size() - at);
    Status read = file->ReadAt(at, count, &bytes[at]);
    if (read.ok()) continue;
    if (!IsDamage(read)) return read;
    std::fill_n(&bytes[at], count, '\xff');
  }
  return bytes;
}

bool ContinuesChecksum(const Frame& frame, uint32_t crc) {
  return frame.kind == Frame::Kind::kRecord &&
         crc32c::Extend(crc, frame.record.data) == frame.record.crc;
}

// An offset, and the checksum of the records before it.
struct Cursor {
  uint64_t offset = 0;
  uint32_t crc = 0;

  friend bool operator==(const Cursor&, const Cursor&) = default;
};

// Finds where the records of a segment continue after damage.
class Resynchronizer {
 public:
  // `next_crc` is the checksum with which the next segment begins, if known.
  Resynchronizer(std::string_view bytes, const LogFiles& files,
                 const SegmentName& name, std::optional<uint32_t> next_crc)
      : bytes_(bytes),
        sequence_(name.sequence),
        synced_{files.SyncedOffsetIn(name),
                files.synced.value_or(LogPlace()).crc},
        next_crc_(next_crc),
        may_lack_marks_(!files.synced.has_value()) {}

  // Each record's checksum continues that of the previous one. So the first
  // record after damage cannot be verified, but its stored checksum verifies
  // the second. Returns the second.
  std::optional<Cursor> After(uint64_t at) {
    if (const uint64_t damaged = ConfirmedBytes(bytes_, at); damaged > 0) {
      const Cursor next = {at + damaged, StoredCrc(bytes_.substr(at))};
      if (Continues(next)) return next;
      at = next.offset;
    }
    while (at < bytes_.size()) {
      const Frame before = ParseFrame(bytes_, at);
      const Cursor next = {at + before.bytes, before.record.crc};
      if (before.kind != Frame::Kind::kRecord || !Continues(next)) {
        at += kLengthBytes;
      } else if (IsOwn(next, &at)) {
        return next;
      }
    }
    return std::nullopt;
  }

 private:
  bool Continues(const Cursor& cursor) const {
    return ContinuesChecksum(ParseFrame(bytes_, cursor.offset), cursor.crc);
  }

  // Whether the records from `cursor` on belong to this log, and not to a copy
  // of a log inside a damaged record. They do if they lead to a sync mark, to a
  // place whose checksum is known, or to the end of a segment that has no such
  // place after them. A log without marks is trusted even if they end earlier,
  // at further damage. Sets `*end` to where the records end.
  bool IsOwn(Cursor cursor, uint64_t* end) {
    const bool can_be_verified = next_crc_ || cursor.offset <= synced_.offset;
    for (;;) {
      if (cursor == synced_ || HasSyncMark(bytes_, sequence_, cursor.offset)) {
        return true;
      }
      const Frame frame = ParseFrame(bytes_, cursor.offset);
      if (!ContinuesChecksum(frame, cursor.crc)) break;
      cursor = {cursor.offset + frame.bytes, frame.record.crc};
    }
    *end = cursor.offset;
    if (cursor.crc == next_crc_) return true;
    if (may_lack_marks_ && !HasMarks()) return true;
    return !can_be_verified && AllZero(bytes_.substr(cursor.offset));
  }

  bool HasMarks() {
    for (; unmarked_ < bytes_.size(); unmarked_ += kLengthBytes) {
      if (HasSyncMark(bytes_, sequence_, unmarked_)) return true;
    }
    return false;
  }

  const std::string_view bytes_;
  const uint64_t sequence_;
  const Cursor synced_;  // at offset 0 if it is in another segment
  const std::optional<uint32_t> next_crc_;
  const bool may_lack_marks_;
  uint64_t unmarked_ = 0;  // no mark begins before this offset
};

StatusOr<std::optional<uint32_t>> NextCrc(const LogFiles& files,
                                          size_t segment) {
  std::optional<uint32_t> crc;
  if (segment + 1 < files.names.size()) {
    ASSIGN_OR_RETURN(
        const std::string head,
        ReadDespiteErrors(files.env, files.PathOf(files.names[segment + 1]),
                          kRecordHeadBytes));
    const Frame first = ParseFrame(head, 0);
    if (first.kind == Frame::Kind::kRecord) crc = first.record.crc;
  }
  return crc;
}

}  // namespace

Status SalvageSegment(const LogFiles& files, size_t segment,
                      const VisitSalvaged& visit, std::string* torn_end) {
  const SegmentName& name = files.names[segment];
  const std::string path = files.PathOf(name);
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadDespiteErrors(files.env, path, kLargestSegmentBytes));
  ASSIGN_OR_RETURN(const auto next_crc, NextCrc(files, segment));
  Resynchronizer resynchronizer(bytes, files, name, next_crc);
  const uint64_t synced = files.SyncedOffsetIn(name);
  for (Cursor at = {0, ParseFrame(bytes, 0).record.crc};;) {
    const Frame frame = ParseFrame(bytes, at.offset);
    if (ContinuesChecksum(frame, at.crc)) {
      RETURN_IF_ERROR(visit(frame.record));
      at = {at.offset + frame.bytes, frame.record.crc};
      continue;
    }
    const std::string where = Format("{} offset {}", path, at.offset);
    const Tail tail = ExamineTail(bytes, name.sequence, at.offset,
                                  WalOptions().max_batch_bytes);
    const bool may_end = at.offset > 0 && at.offset >= synced;
    if (may_end && tail.kind == Tail::Kind::kClean) return Status::Ok();
    const std::optional<Cursor> next = resynchronizer.After(at.offset);
    if (may_end && !next && tail.kind == Tail::Kind::kTorn) {
      if (torn_end != nullptr) {
        *torn_end = Format("{} bytes at {}", tail.end - at.offset, where);
      }
      return Status::Ok();
    }
    RETURN_IF_ERROR(visit(DataLossError(Format("{}: invalid record", where))));
    if (!next) return Status::Ok();
    at = *next;
  }
}

}  // namespace strata::wal
