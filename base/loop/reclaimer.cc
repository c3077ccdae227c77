#include "base/loop/reclaimer.h"

#include <deque>
#include <utility>

#include "base/mutex.h"

namespace strata {
namespace {

// Between two pieces of one file. With more files it is as much shorter, so
// that no writer outruns it.
constexpr Duration kPiecePause = std::chrono::milliseconds(15);

// What is left of it after the next piece. Nothing, too, if that is not known.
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
  queue_->files.push_back(std::move(file));
  if (queue_->files.size() == 1) queue_->PostStep();
}

}  // namespace strata
