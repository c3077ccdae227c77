#include "wal/reader.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/shortage.h"
#include "wal/tail.h"

namespace strata::wal {
namespace {

// Reads begin small, for a caller that wants one record. The largest block
// still fits into the CPU's cache, where its records are then verified.
constexpr uint64_t kFirstReadBytes = 16 << 10;
constexpr uint64_t kLargestReadBytes = 256 << 10;

}  // namespace

WalReader::WalReader(LogFiles files) : files_(std::move(files)) {
  CHECK(!files_.names.empty());
}

Status WalReader::OpenAll() {
  std::vector<std::unique_ptr<File>> all;
  for (const SegmentName& name : files_.names) {
    ASSIGN_OR_RETURN(all.emplace_back(), files_.env->Open(files_.PathOf(name),
                                                          OpenMode::kReadOnly));
  }
  opened_ = std::move(all);
  pinned_ = true;
  return Status::Ok();
}

void WalReader::StartAt(const LogPlace& place) {
  CHECK(place.segment == segment());
  offset_ = place.offset;
  chain_ = place.crc;
}

std::string WalReader::where() const {
  return Format("{} offset {}", path(), offset_);
}

bool WalReader::Stop(Status status) {
  stopped_ = true;
  status_ = std::move(status);
  frame_.bytes = 0;
  window_ = {};
  return false;
}

Status WalReader::Fault(std::string_view what) const {
  return DataLossError(Format("{}: {}", where(), what));
}

Status WalReader::EnterSegment() {
  if (!pinned_) {
    opened_[0].reset();
    ASSIGN_OR_RETURN(opened_[0], files_.env->Open(path(), OpenMode::kReadOnly));
  }
  ASSIGN_OR_RETURN(file_bytes_, file()->Size());
  entered_ = true;
  records_in_segment_ = 0;
  synced_offset_ = files_.SyncedOffsetIn(segment());
  return file_bytes_ == 0 ? Fault("the segment is empty") : Status::Ok();
}

// Makes the window a block, or `bytes` if that is more, unless the file ends
// before.
Status WalReader::Load(uint64_t offset, uint64_t bytes) {
  block_bytes_ =
      std::clamp(2 * block_bytes_, kFirstReadBytes, kLargestReadBytes);
  window_ = {};
  window_offset_ = offset;
  for (;;) {
    const uint64_t size = std::min(std::max(bytes, block_bytes_),
                                   file_bytes_ - std::min(file_bytes_, offset));
    if (size > buffer_bytes_) {
      buffer_bytes_ = 0;
      buffer_.reset();
      buffer_.reset(new (std::nothrow) char[size]);
      if (buffer_ == nullptr) return OutOfMemoryError();
      buffer_bytes_ = size;
    }
    Status read = file()->ReadAt(offset, size, buffer_.get());
    if (read.ok()) window_ = {buffer_.get(), size};
    if (read.code() != Code::kOutOfRange) return read;
    // A writer that closes a segment truncates its unused space.
    const uint64_t before = file_bytes_;
    ASSIGN_OR_RETURN(file_bytes_, file()->Size());
    if (file_bytes_ >= before) return read;
  }
}

// Sets frame_ from a window that begins with it.
Status WalReader::ParseWholeFrame() {
  RETURN_IF_ERROR(Load(offset_, 0));
  frame_ = ParseFrame(window_, 0);
  if (frame_.bytes <= window_.size() || offset_ + frame_.bytes > file_bytes_) {
    return Status::Ok();
  }
  // A damaged length must not decide how much memory is allocated.
  if (ConfirmedBytes(window_, 0) == 0) {
    frame_.fault = "invalid record";
    return Status::Ok();
  }
  RETURN_IF_ERROR(Load(offset_, frame_.bytes));
  frame_ = ParseFrame(window_, 0);
  return Status::Ok();
}

[[gnu::flatten]] bool WalReader::Next() {
  offset_ += frame_.bytes;
  const uint64_t at = offset_ - window_offset_;
  if (at < window_.size() && ParseUsualFrame(window_.substr(at), &frame_) &&
      frame_.record.type == RecordType::kEntry && offset_ != 0 &&
      frame_.record.crc == crc32c::Extend(*chain_, frame_.record.data))
      [[likely]] {
    return Count();
  }
  return NextSlowly();
}

[[gnu::noinline]] bool WalReader::NextSlowly() {
  frame_ = ParseFrame(window_, offset_ - window_offset_);
  if (frame_.kind == Frame::Kind::kRecord) return Accept();
  frame_ = Frame{};
  while (!stopped_) {
    Status status = entered_ ? Status::Ok() : EnterSegment();
    if (status.ok()) status = ParseWholeFrame();
    if (!status.ok()) return Stop(status);
    if (frame_.kind == Frame::Kind::kRecord) return Accept();
    if (frame_.kind == Frame::Kind::kBroken) return Stop(Fault(frame_.fault));
    if (offset_ == 0) return Stop(Fault("the segment has no header"));
    if (in_last_segment()) return Stop(Status::Ok());
    const StatusOr<uint64_t> end = EndOfData(file_bytes_);
    if (!end.ok()) return Stop(end.status());
    if (*end > offset_) {
      return Stop(Fault("unexpected data after the last record"));
    }
    ++current_;
    entered_ = false;
    offset_ = 0;
  }
  return false;
}

bool WalReader::Accept() {
  const Record& record = frame_.record;
  if (record.type == RecordType::kCrc || offset_ == 0) {
    if (Status status = CheckCrcRecord(); !status.ok()) return Stop(status);
  } else if (record.crc != crc32c::Extend(*chain_, record.data)) {
    return Stop(Fault(Format("crc mismatch in a record of type {}",
                             RecordTypeName(record.type))));
  }
  return Count();
}

// Takes note of a record that has been verified.
bool WalReader::Count() {
  chain_ = frame_.record.crc;
  ++records_in_segment_;
  if (offset_ + frame_.bytes == synced_offset_) synced_crc_ = chain_;
  return true;
}

// The checksum continues from the previous segment. That of the first segment
// read is trusted, because the next record verifies it.
Status WalReader::CheckCrcRecord() {
  const Record& record = frame_.record;
  if (offset_ != 0) return Fault("unexpected crc record inside a segment");
  if (record.type != RecordType::kCrc) {
    return Fault("the segment does not start with a crc record");
  }
  if (!record.data.empty()) return Fault("a crc record contains data");
  if (chain_.has_value() && *chain_ != record.crc) {
    // More often than this record, the end of that segment is what was lost.
    const std::string previous =
        current_ == 0 ? "" : " " + files_.names[current_ - 1].ToString();
    return Fault(Format("crc mismatch with the previous segment{}", previous));
  }
  if (segment().sequence == 0 && record.crc != 0) {
    return Fault("crc mismatch: the first segment must start with 0");
  }
  return Status::Ok();
}

// Returns the end of the bytes from offset_ to `limit` that are not zeros.
StatusOr<uint64_t> WalReader::EndOfData(uint64_t limit) {
  uint64_t end = offset_;
  for (uint64_t at = offset_; at < std::min(limit, file_bytes_);
       at += window_.size()) {
    RETURN_IF_ERROR(Load(at, 0));
    if (!AllZero(window_)) end = at + window_.find_last_not_of('\0') + 1;
  }
  window_ = {};
  return end;
}

// Earlier segments need no synced place: the checksum in the next segment's
// header covers all their records.
Status WalReader::CheckSyncedPart() const {
  constexpr uint64_t kHeaderRecords = 2;  // crc, metadata
  CHECK(stopped_);
  if (!status_.ok() && (!in_last_segment() || !IsDamage(status_))) {
    return status_;
  }
  RETURN_IF_ERROR(files_.CheckLastSegment());
  if (records_in_segment_ < kHeaderRecords) {
    return status_.ok() ? Fault("the segment header is truncated") : status_;
  }
  if (synced_offset_ == 0 || !files_.synced ||
      synced_crc_ == files_.synced->crc) {
    return Status::Ok();
  }
  if (offset_ >= synced_offset_) {
    return DataLossError(
        Format("{} offset {}: the records up to here are not those that were "
               "synced; the file is from another log",
               path(), synced_offset_));
  }
  const Status found = status_.ok() ? Fault("the log ends here") : status_;
  return found.WithMessage(
      Format("{}, but {}", found.message(), files_.synced->SyncedText()));
}

StatusOr<uint64_t> WalReader::JudgeEnd(uint64_t max_batch_bytes) {
  RETURN_IF_ERROR(CheckSyncedPart());
  // After the synced place, a torn write begins within one batch. So a gigabyte
  // of unused space need not be read.
  uint64_t end = file_bytes_;
  if (offset_ == synced_offset_) {
    ASSIGN_OR_RETURN(end, EndOfData(offset_ + max_batch_bytes));
  }
  if (end > offset_) {
    ASSIGN_OR_RETURN(end, EndOfData(file_bytes_));
  }
  if (end == offset_ && status_.ok()) return 0;
  // Only the pages that are examined take memory.
  const uint64_t size = std::min(file_bytes_, end + 2 * kSectorBytes);
  ASSIGN_OR_RETURN(const auto mapping,
                   file()->Map(size, {.random = false, .zero_on_fault = true}));
  const Tail tail = ExamineTail({mapping->data(), size}, segment().sequence,
                                offset_, max_batch_bytes);
  if (tail.kind == Tail::Kind::kTorn) return tail.end;
  const Status found = status_.ok() ? Fault("invalid record") : status_;
  if (tail.why.empty()) return found;
  return found.WithMessage(Format("{} ({})", found.message(), tail.why));
}

}  // namespace strata::wal
