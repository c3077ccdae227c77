#include "wal/reader.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/shortage.h"

namespace strata::wal {
namespace {

// No segment is larger: it is closed at the first batch that fills it.
constexpr uint64_t kMaxSegmentBytes = uint64_t{1} << 30;
// For a larger segment, copying takes as long as verifying, so it is mapped.
constexpr uint64_t kMappedBytes = 8 << 20;

// The hardware prefetcher stops at page boundaries, so prefetch a frame's worth
// of bytes one page ahead.
void FetchAhead(std::string_view segment, uint64_t offset, uint64_t bytes) {
  constexpr uint64_t kAhead = 4096;
  if (offset + 2 * kAhead > segment.size()) return;
  PrefetchLines(segment.data() + offset + kAhead, std::min(bytes, kAhead));
}

}  // namespace

StatusOr<std::vector<SegmentName>> ListSegments(Env* env,
                                                const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> files, env->List(directory));
  std::vector<SegmentName> names;
  for (const std::string& file : files) {
    if (!file.ends_with(".wal")) continue;
    const std::optional<SegmentName> name = SegmentName::Parse(file);
    if (!name.has_value()) {
      return DataLossError(JoinPath(directory, file) +
                           ": invalid log segment name");
    }
    names.push_back(*name);
  }
  return names;  // in the order of their file names
}

StatusOr<std::vector<SegmentName>> SelectSegments(
    const std::vector<SegmentName>& names, const std::string& directory,
    LogIndex index) {
  const auto after = std::find_if(
      names.rbegin(), names.rend(),
      [&](const SegmentName& name) { return name.first_index <= index; });
  if (after == names.rend()) {
    return NotFoundError(directory + ": no log segment starts at or before " +
                         std::to_string(index.value()))
        .WithReason(Reason::kLogSegmentMissing);
  }
  std::vector<SegmentName> selected(after.base() - 1, names.end());
  for (size_t i = 1; i < selected.size(); ++i) {
    if (selected[i].sequence != selected[i - 1].sequence + 1) {
      return DataLossError(
          JoinPath(directory, selected[i].ToString()) +
          ": the preceding segment is missing; the previous file is " +
          selected[i - 1].ToString());
    }
  }
  return selected;
}

std::vector<SegmentName> NewestRun(const std::vector<SegmentName>& names) {
  size_t first = names.size();
  while (first > 0 && (first == names.size() || names[first - 1].sequence + 1 ==
                                                    names[first].sequence)) {
    --first;
  }
  return {names.begin() + static_cast<ptrdiff_t>(first), names.end()};
}

StatusOr<std::vector<Segment>> OpenSegments(
    Env* env, const std::string& directory,
    const std::vector<SegmentName>& names, OpenMode mode) {
  std::vector<Segment> segments;
  for (const SegmentName& name : names) {
    Segment segment{.name = name, .path = JoinPath(directory, name.ToString())};
    ASSIGN_OR_RETURN(segment.file, env->Open(segment.path, mode));
    segment.locked = mode != OpenMode::kReadOnly;
    if (segment.locked) RETURN_IF_ERROR(segment.file->Lock());
    segments.push_back(std::move(segment));
  }
  return segments;
}

WalReader::WalReader(std::vector<Segment> segments)
    : segments_(std::move(segments)) {
  CHECK(!segments_.empty());
}

std::string_view WalReader::segment() const {
  return {mapped_ != nullptr ? mapped_->data() : content_.get(),
          content_bytes_};
}

bool WalReader::Stop(Status status) {
  stopped_ = true;
  status_ = std::move(status);
  return false;
}

Status WalReader::Fault(std::string_view what) const {
  return DataLossError(path() + " offset " + std::to_string(offset_) + ": " +
                       std::string(what));
}

Status WalReader::LoadSegment() {
  const Segment& segment = segments_[current_];
  ASSIGN_OR_RETURN(content_bytes_, segment.file->Size());
  offset_ = 0;
  frame_ = Frame{};
  if (content_bytes_ == 0) return Fault("the segment is empty");
  if (content_bytes_ > kMaxSegmentBytes) {
    return Fault("the segment is too large: " + std::to_string(content_bytes_) +
                 " bytes");
  }
  content_.reset();
  mapped_.reset();
  if (segment.locked && content_bytes_ >= kMappedBytes) {
    // A read error also fails the mapping; the fallback copy then reports the
    // offset.
    auto mapped =
        segment.file->Map(content_bytes_, {.populate = true, .random = false});
    if (mapped.ok()) {
      mapped_ = *std::move(mapped);
      return Status::Ok();
    }
  }
  content_ = NewLargeBuffer(content_bytes_);
  if (content_ == nullptr) return OutOfMemoryError();
  Status read = segment.file->ReadAt(0, content_bytes_, content_.get());
  if (read.code() != Code::kOutOfRange) return read;
  // The file may have become shorter since its size was read, because a writer
  // that closes a segment truncates its unused space. In that case, read it
  // again.
  ASSIGN_OR_RETURN(const uint64_t now, segment.file->Size());
  return now < content_bytes_ ? LoadSegment() : read;
}

bool WalReader::Next() {
  if (stopped_) return false;
  for (;;) {
    if (!loaded_) {
      if (Status status = LoadSegment(); !status.ok()) return Stop(status);
      loaded_ = true;
    } else {
      offset_ += frame_.bytes;
    }
    frame_ = ParseFrame(segment(), offset_);
    if (frame_.kind == Frame::Kind::kBroken) return Stop(Fault(frame_.fault));
    if (frame_.kind == Frame::Kind::kRecord) {
      FetchAhead(segment(), offset_, frame_.bytes);
      Status status = CheckRecord();
      return status.ok() ? true : Stop(std::move(status));
    }
    if (offset_ == 0) return Stop(Fault("the segment has no header"));
    if (in_last_segment()) return Stop(Status::Ok());
    if (offset_ < content_bytes_ && !AllZero(segment().substr(offset_))) {
      return Stop(Fault("unexpected data after the last record"));
    }
    loaded_ = false;
    ++current_;
  }
}

Status WalReader::CheckRecord() {
  const Record& record = frame_.record;
  if ((record.type == RecordType::kCrc) != (offset_ == 0)) {
    return Fault(offset_ == 0 ? "the segment does not start with a crc record"
                              : "unexpected crc record inside a segment");
  }
  if (record.type == RecordType::kCrc) return CheckCrcRecord();
  const uint32_t crc = crc32c::Extend(*chain_, record.data);
  if (record.crc != crc) {
    return Fault("crc mismatch in a record of type " +
                 std::string(RecordTypeName(record.type)));
  }
  chain_ = crc;
  return Status::Ok();
}

// The checksum continues from the previous segment. That of the first segment
// read is trusted, because the next record verifies it.
Status WalReader::CheckCrcRecord() {
  const Record& record = frame_.record;
  if (!record.data.empty()) return Fault("a crc record contains data");
  if (chain_.has_value() && *chain_ != record.crc) {
    return Fault("crc mismatch with the previous segment");
  }
  if (segments_[current_].name.sequence == 0 && record.crc != 0) {
    return Fault("crc mismatch: the first segment must start with 0");
  }
  chain_ = record.crc;
  return Status::Ok();
}

}  // namespace strata::wal
