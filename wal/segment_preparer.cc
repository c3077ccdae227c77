#include "wal/segment_preparer.h"

#include <algorithm>
#include <utility>

namespace strata::wal {
namespace {

constexpr uint64_t kFirstSegmentBytes = 64 << 10;

bool UsesZeros(const WalOptions& options) {
  return options.background != nullptr && options.fsync;
}

std::string TemporaryName(uint64_t sequence) {
  return std::to_string(sequence % 2) + ".tmp";
}

}  // namespace

uint64_t FirstSegmentBytes(const WalOptions& options) {
  return std::min(kFirstSegmentBytes, options.segment_bytes);
}

Status WriteSmallSegment(File* file, std::string header,
                         const WalOptions& options) {
  const uint64_t bytes = FirstSegmentBytes(options);
  RETURN_IF_ERROR(file->Allocate(bytes));
  if (UsesZeros(options) && header.size() < bytes) header.resize(bytes);
  return file->WriteAt(0, header);
}

StatusOr<std::shared_ptr<ZeroFill>> StartZeroFill(Env* env,
                                                  const std::string& path,
                                                  uint64_t begin, uint64_t end,
                                                  const WalOptions& options,
                                                  bool paused) {
  std::shared_ptr<ZeroFill> fill;
  if (!UsesZeros(options)) return fill;
  ASSIGN_OR_RETURN(auto own, env->Open(path, OpenMode::kReadWrite));
  fill =
      std::make_shared<ZeroFill>(std::move(own), begin, end, options.background,
                                 options.prewrite_bytes_per_second);
  fill->Start(paused);
  return fill;
}

SegmentPreparer::SegmentPreparer(Env* env, std::string directory,
                                 const WalOptions& options, Logger* logger)
    : env_(env),
      directory_(std::move(directory)),
      options_(options),
      logger_(logger) {}

SegmentPreparer::~SegmentPreparer() { Drop(); }

void SegmentPreparer::Drop() {
  const MutexLock lock(&mutex_);
  ready_bytes_ = 0;
  if (ready_.file != nullptr) Discard(std::exchange(ready_, PreparedSegment{}));
}

void SegmentPreparer::PauseZeros(bool paused) {
  zeros_paused_ = paused;
  const MutexLock lock(&mutex_);
  if (ready_.fill != nullptr) ready_.fill->SetPaused(paused);
}

void SegmentPreparer::Discard(PreparedSegment segment) {
  if (segment.fill != nullptr) segment.fill->Stop();
  segment.file.reset();
  // A leftover does no harm: the next open removes it.
  env_->Remove(segment.path).IgnoreError();
}

Status SegmentPreparer::Reach(uint64_t sequence, const Goal& goal,
                              PreparedSegment* segment) {
  Status status = TryReach(sequence, goal, segment);
  if (!status.ok() && segment->file != nullptr) {
    Discard(std::exchange(*segment, PreparedSegment{}));
  }
  return status;
}

Status SegmentPreparer::TryReach(uint64_t sequence, const Goal& goal,
                                 PreparedSegment* segment) {
  if (segment->file == nullptr) {
    segment->path = JoinPath(directory_, TemporaryName(sequence));
    ASSIGN_OR_RETURN(segment->file,
                     env_->Open(segment->path, OpenMode::kCreateNew));
    RETURN_IF_ERROR(segment->file->Lock());
  }
  if (goal.bytes > segment->bytes) {
    RETURN_IF_ERROR(segment->file->Allocate(goal.bytes));
    segment->bytes = goal.bytes;
  }
  if (!goal.filled || segment->fill != nullptr) return Status::Ok();
  auto fill = StartZeroFill(env_, segment->path, 0, goal.bytes, options_,
                            zeros_paused_);
  // A file in use cannot be opened again once a copy has linked to it. Without
  // the zeros a sync is only slower.
  if (fill.status().reason() == Reason::kLockHeld) return Status::Ok();
  ASSIGN_OR_RETURN(segment->fill, std::move(fill));
  return Status::Ok();
}

Status SegmentPreparer::Prepare(uint64_t sequence, const Goal& goal) {
  const MutexLock lock(&mutex_);
  Status status = Reach(sequence, goal, &ready_);
  ready_bytes_ = ready_.bytes;
  if (status.ok()) return status;
  logger_->Warn("cannot preallocate the next log segment yet",
                {{"directory", directory_}, {"error", status}});
  return status;
}

StatusOr<PreparedSegment> SegmentPreparer::Take(uint64_t sequence) {
  const MutexLock lock(&mutex_);
  ready_bytes_ = 0;
  PreparedSegment next = std::exchange(ready_, PreparedSegment{});
  if (next.fill != nullptr && !next.fill->status().ok()) {
    // Never use this file: its contents on disk are unknown.
    logger_->Warn(
        "failed to preallocate the next log segment; creating another",
        {{"path", next.path}, {"error", next.fill->status()}});
    Discard(std::exchange(next, PreparedSegment{}));
  }
  RETURN_IF_ERROR(Reach(
      sequence, {.bytes = options_.segment_bytes, .filled = true}, &next));
  return next;
}

StatusOr<PreparedSegment> SegmentPreparer::TakeEmpty(uint64_t sequence) {
  Drop();  // it has the same name
  PreparedSegment next;
  RETURN_IF_ERROR(Reach(sequence, Goal{}, &next));
  return next;
}

Status SegmentPreparer::RemoveLeftovers(Env* env,
                                        const std::string& directory) {
  for (uint64_t parity : {0, 1}) {
    const std::string path = JoinPath(directory, TemporaryName(parity));
    if (env->Exists(path)) RETURN_IF_ERROR(env->Remove(path));
  }
  return Status::Ok();
}

}  // namespace strata::wal
