#include "base/loop/reclaimer.h"

#include <deque>
#include <utility>

#include "base/mutex.h"

namespace strata {
namespace {

// The pause between two pieces. It is divided by the number of queued files, so
// that no writer outruns the reclaimer.
constexpr Duration kPiecePause = std::chrono::milliseconds(15);
// Each queued file takes a descriptor. Further ones are freed in one step.
constexpr size_t kMaxQueuedFiles = 8;

// The size of `file` once the next piece is freed; 0 if the size is unknown.
uint64_t BytesAfterPiece(const File& file) {
  const StatusOr<uint64_t> size = file.Size();
  return size.ok() && *size > Reclaimer::kPieceBytes
             ? *size - Reclaimer::kPieceBytes
             : 0;
}

}  // namespace

struct Reclaimer::Queue : std::enable_shared_from_this<Queue> {
  explicit Queue(Loop* on) : loop(on) {}

  void PostStep() REQUIRES(mutex) {
    loop->After(kPiecePause / files.size(),
                [self = shared_from_this()] { self->Step(); });
  }

  void Step() {
    const MutexLock lock(&mutex);
    if (files.empty()) return;
    const uint64_t left = BytesAfterPiece(*files.front());
    if (left == 0 || !files.front()->Resize(left).ok()) files.pop_front();
    if (!files.empty()) PostStep();
  }

  Loop* const loop;
  Mutex mutex;
  std::deque<std::unique_ptr<File>> files GUARDED_BY(mutex);
};

Reclaimer::Reclaimer(Loop* loop) : queue_(std::make_shared<Queue>(loop)) {}

Reclaimer::~Reclaimer() {
  const MutexLock lock(&queue_->mutex);
  queue_->files.clear();
}

void Reclaimer::Add(std::unique_ptr<File> file) {
  if (queue_->loop == nullptr || !file->IsLastReference()) return;
  const MutexLock lock(&queue_->mutex);
  if (queue_->files.size() == kMaxQueuedFiles) return;
  queue_->files.push_back(std::move(file));
  if (queue_->files.size() == 1) queue_->PostStep();
}

}  // namespace strata
