#include "extras/archive/writer/base_taker.h"

#include <string_view>

namespace strata::archive {
namespace {

// A part is in memory several times: plain, compressed and encrypted.
constexpr uint64_t kUploadPartBytes = 16 << 20;

}  // namespace

std::optional<LogIndex> BaseTaker::needed_from() const {
  if (state_ == State::kIdle || uploading()) return std::nullopt;
  return needed_from_;
}

void BaseTaker::Prepare() {
  canceled_ = false;
  if (const Status intact = deps_.source->CheckIntact(); !intact.ok()) {
    return Finish(intact);
  }
  state_ = State::kFlushing;
  needed_from_ = deps_.backlog->last().position.index;
  deps_.source->Flush([this](const Status& flushed) {
    deps_.loop->Post([this, flushed] { Pin(flushed); });
  });
}

void BaseTaker::PinNow() {
  auto image = deps_.source->Image();
  if (!image.ok()) return;  // Prepare will report it
  canceled_ = false;
  Hold(*std::move(image));
  needed_from_ = pinned_at_;
}

void BaseTaker::Hold(std::shared_ptr<const engine::StoreImage> image) {
  state_ = State::kPinned;
  pinned_at_ = image->applied();
  const MutexLock lock(&mutex_);
  image_ = std::move(image);
}

std::shared_ptr<const engine::StoreImage> BaseTaker::TakeImage() {
  const MutexLock lock(&mutex_);
  return std::exchange(image_, nullptr);
}

void BaseTaker::Pin(const Status& flushed) {
  if (canceled_) return Finish(Status(Code::kCanceled, "canceled"));
  if (!flushed.ok()) return Finish(flushed);
  auto image = deps_.source->Image();
  if (!image.ok()) return Finish(image.status());
  Hold(*std::move(image));
  deps_.on_pinned();
}

bool BaseTaker::Launch(TimelineWriter* timeline) {
  if (state_ != State::kPinned) return false;
  const LogIndex index = pinned_at_;
  if (index > timeline->accounted()) return false;
  const std::optional<Backlog::Point> point = deps_.backlog->PointAt(index);
  std::shared_ptr<const engine::StoreImage> pinned = TakeImage();
  if (pinned == nullptr || !point ||
      index < std::max(timeline->end().gap, timeline->floor())) {
    // The pinned state, or log entries that must follow it, have been dropped.
    // So this base backup is unusable, and a later one is needed.
    Cancel();
    return false;
  }
  timeline->BeginBase(index);
  state_ = State::kUploading;
  Position position = point->position;
  position.time = timeline->BaseTime(position);
  const BaseDescription description = {.position = position,
                                       .term = point->term,
                                       .fingerprint = point->fingerprint,
                                       .settings = deps_.source->settings(),
                                       .part_bytes = kUploadPartBytes,
                                       .interval = deps_.interval.count()};
  deps_.worker->Post([this, record = timeline->record(), description,
                      image = std::move(pinned)]() mutable {
    const StatusOr<Manifest> result = Upload(record, description, *image);
    image.reset();
    deps_.loop->Post([this, result] { Finish(result); });
  });
  return true;
}

StatusOr<Manifest> BaseTaker::Upload(const Timeline& timeline,
                                     const BaseDescription& description,
                                     const engine::StoreImage& image) const {
  const auto write = [&](const snapshot::ByteSink& sink) -> Status {
    RETURN_IF_ERROR(image.Write([&](std::string_view piece) {
      return canceled_ ? Status(Code::kCanceled, "canceled") : sink(piece);
    }));
    // Without its manifest, which follows, the base does not exist.
    return deps_.source->CheckIntact();
  };
  return PutBase(*deps_.archive, timeline, description, write);
}

void BaseTaker::Finish(const StatusOr<Manifest>& result) {
  state_ = State::kIdle;
  if (!canceled_) deps_.on_done(result);
}

void BaseTaker::Cancel() {
  canceled_ = true;
  if (state_ != State::kPinned) return;
  Unpin();
  state_ = State::kIdle;
}

}  // namespace strata::archive
