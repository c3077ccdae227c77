#include "engine/btree/zstd/page_spool.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/loop/reclaimer.h"

namespace strata::engine::btree {
namespace {

// A chunk ends at either limit, because Find() reads and searches all of it.
constexpr size_t kChunkBytes = 16 << 10;
constexpr uint64_t kChunkRuns = 256;
// A file ends at this size or at an eighth of all, whichever is more. So a
// spool of 100 GB has fewer than 100 files.
constexpr uint64_t kMinSegmentBytes = 256 << 10;
constexpr uint64_t kSegmentShare = 8;
// Dirty pages that pile up would stall the syncs of other files later.
constexpr uint64_t kSpoolWritebackBytes = 1 << 20;

// Like a Reclaimer, but without a loop, and before the caller takes more space.
// Closing the file frees the rest, also after an error.
void FreeInParts(File* file, uint64_t bytes) {
  while (bytes > Reclaimer::kPieceBytes) {
    bytes -= Reclaimer::kPieceBytes;
    if (!file->Resize(bytes).ok() || !file->Sync().ok()) return;
  }
}

}  // namespace

Status PageSpool::Append(const SpooledRun& run) {
  if (runs_++ == 0) current_ = {.first_page = run.first};
  buffer_ += static_cast<char>(run.kind);
  AppendVarint64(&buffer_, run.pages);
  AppendVarint64(&buffer_, run.group.size());
  buffer_ += run.group;
  if (run.kind != SpooledRun::Kind::kZeros) held_pages_ += run.pages;
  const bool full = buffer_.size() >= kChunkBytes || runs_ == kChunkRuns;
  return full ? Flush() : Status::Ok();
}

Status PageSpool::Flush() {
  if (runs_ == 0) return Status::Ok();
  if (segments_.empty() ||
      segments_.back().bytes >=
          std::max(kMinSegmentBytes, total_bytes_ / kSegmentShare)) {
    RETURN_IF_ERROR(AddSegment());
  }
  Segment& segment = segments_.back();
  RETURN_IF_ERROR(segment.file->WriteAt(segment.bytes, buffer_));
  chunks_.push_back({.first_page = current_.first_page,
                     .offset = segment.bytes,
                     .bytes = static_cast<uint32_t>(buffer_.size()),
                     .crc = crc32c::Value(buffer_),
                     .segment = static_cast<uint32_t>(segments_.size() - 1)});
  segment.bytes += buffer_.size();
  segment.held_pages += std::exchange(held_pages_, 0);
  total_bytes_ += buffer_.size();
  if (segment.bytes % kSpoolWritebackBytes < buffer_.size()) {
    segment.file->StartWriteback();
  }
  buffer_.clear();
  runs_ = 0;
  return Status::Ok();
}

Status PageSpool::AddSegment() {
  if (!segments_.empty()) segments_.back().file->StartWriteback();
  ASSIGN_OR_RETURN(auto file, env_->Open(path_, OpenMode::kCreate));
  RETURN_IF_ERROR(env_->Remove(path_));
  segments_.push_back({.file = std::move(file)});
  return Status::Ok();
}

StatusOr<SpooledRun> PageSpool::Find(uint64_t page) {
  const Chunk& chunk =
      *(std::ranges::upper_bound(chunks_, page, {}, &Chunk::first_page) - 1);
  if (segments_[chunk.segment].file == nullptr) {
    return SpooledRun{.first = page};
  }
  if (buffer_.empty() || current_.first_page != chunk.first_page) {
    RETURN_IF_ERROR(Load(chunk));
  }
  SpooledRun run = {.first = chunk.first_page, .pages = 0};
  for (std::string_view rest = buffer_; run.first + run.pages <= page;) {
    CHECK(!rest.empty());
    run.first += run.pages;
    run.kind = static_cast<SpooledRun::Kind>(rest.front());
    rest.remove_prefix(1);
    uint64_t bytes = 0;
    CHECK(ConsumeVarint64(&rest, &run.pages) && ConsumeVarint64(&rest, &bytes));
    run.group = rest.substr(0, bytes);
    rest.remove_prefix(run.group.size());
  }
  return run;
}

Status PageSpool::Load(const Chunk& chunk) {
  current_ = chunk;
  buffer_.resize(chunk.bytes);
  Status status = segments_[chunk.segment].file->ReadAt(
      chunk.offset, buffer_.size(), buffer_.data());
  if (status.ok() && crc32c::Value(buffer_) != chunk.crc) {
    status = DataLossError(
        Format("{} offset {}: checksum mismatch in a temporary file", path_,
               chunk.offset));
  }
  if (!status.ok()) buffer_.clear();
  return status;
}

void PageSpool::Release(const SpooledRun& run, uint64_t pages) {
  if (run.kind == SpooledRun::Kind::kZeros) return;
  Segment& segment = segments_[current_.segment];
  segment.held_pages -= pages;
  if (segment.held_pages > 0) return;
  FreeInParts(segment.file.get(), segment.bytes);
  segment.file.reset();
}

}  // namespace strata::engine::btree
