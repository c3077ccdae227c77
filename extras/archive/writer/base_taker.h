#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/base.h"
#include "extras/archive/writer/backlog.h"
#include "extras/archive/writer/source.h"
#include "extras/archive/writer/timeline_writer.h"

namespace strata::archive {

// Takes one base at a time: flushes the store, pins its image until the
// segments have reached it, and uploads it on the worker while they continue.
// Bound to `loop`.
class BaseTaker {
 public:
  // The pointers must outlive this object. The functions are called on `loop`.
  struct Deps {
    const Archive* archive = nullptr;  // used only on `worker`
    Source* source = nullptr;
    const Backlog* backlog = nullptr;
    Loop* loop = nullptr;
    Loop* worker = nullptr;
    Duration interval = {};                     // for the manifest
    std::function<void()> on_pinned = nullptr;  // Launch may succeed now
    // Not called for a base that was canceled.
    std::function<void(const StatusOr<Manifest>&)> on_done = nullptr;
  };

  explicit BaseTaker(Deps deps) : deps_(std::move(deps)) {}

  bool busy() const { return state_ != State::kIdle; }
  bool uploading() const { return state_ == State::kUploading; }
  // The backlog must keep this entry and later ones.
  std::optional<LogIndex> needed_from() const;

  // REQUIRES: !busy()
  void Prepare();
  // Immediately pins the state that the store has flushed. REQUIRES: !busy()
  void PinNow();
  // Starts the upload if an image is pinned and `timeline` has reached it.
  // Returns whether it did.
  bool Launch(TimelineWriter* timeline);
  // Releases the image, or makes the upload fail soon.
  void Cancel();
  // Releases the pinned state of the store (its image), unless the upload has
  // begun. The next Launch then abandons this backup. It may be called on any
  // thread, because the loop may hang in a request.
  void Unpin() { TakeImage(); }

 private:
  enum class State : uint8_t { kIdle, kFlushing, kPinned, kUploading };

  void Pin(const Status& flushed);
  void Hold(std::shared_ptr<const engine::StoreImage> image);
  std::shared_ptr<const engine::StoreImage> TakeImage();  // null: none
  StatusOr<Manifest> Upload(const Timeline& timeline,
                            const BaseDescription& description,
                            const engine::StoreImage& image) const;
  void Finish(const StatusOr<Manifest>& result);

  const Deps deps_;
  State state_ = State::kIdle;
  LogIndex needed_from_;
  LogIndex pinned_at_;                  // the image's last entry
  std::atomic<bool> canceled_ = false;  // also read by the worker

  Mutex mutex_;
  std::shared_ptr<const engine::StoreImage> image_ GUARDED_BY(mutex_);
};

}  // namespace strata::archive
