#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "rpc/channel/watches.h"

namespace strata::client {

// Buffers unread updates between a client's shared watch stream and one reader.
// A slow reader neither blocks others nor uses unbounded memory: its watch is
// paused, and resumes at the same revision once the buffer has space.
// Thread-safe.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  // `on_ready`, which may be null, is called on the client's thread when an
  // update arrives after Next returned nothing.
  Watcher(WatchSpec spec, std::function<void()> on_ready)
      : on_ready_(std::move(on_ready)), spec_(std::move(spec)) {}

  // --- the reader ---
  // Waits at most `timeout`. Returns nullopt on a timeout or after Stop. Errors
  // are sticky. The first update is kCreated, later ones are kEvents or
  // kProgress.
  StatusOr<std::optional<WatchUpdate>> Next(Duration timeout);
  void Stop();
  // See WatchReader::NotifyWhenReady.
  void NotifyOnce(const std::function<void()>& on_ready);
  // The first revision that can be watched, if a compaction ended the watch.
  Revision compact_revision() const;
  // Returns true once when a paused watch has buffer space again. The caller
  // must then call Attach.
  bool TakeWakeUp();

  // --- the channel's loop ---
  // Starts or resumes the watch.
  void Attach(Watches* watches);
  void Detach(Watches* watches);
  void End(const Status& why, Revision compact_revision);

 private:
  void Take(Watches* watches, WatchUpdate update);
  // Wakes a waiting reader. Returns true if the caller must call on_ready_
  // after unlocking.
  bool Wake() REQUIRES(mutex_);

  const std::function<void()> on_ready_;

  // Bound to the channel's loop.
  WatchSpec spec_;
  Watches::Id id_ = 0;
  bool created_ = false;

  mutable Mutex mutex_;
  CondVar changed_;
  std::function<void()> notify_once_ GUARDED_BY(mutex_);
  std::deque<WatchUpdate> batches_ GUARDED_BY(mutex_);
  size_t bytes_ GUARDED_BY(mutex_) = 0;
  bool rests_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;
  bool asked_ GUARDED_BY(mutex_) = true;  // on_ready_ is armed
  Status end_ GUARDED_BY(mutex_);         // OK: still running
  Revision compact_revision_ GUARDED_BY(mutex_);
};

}  // namespace strata::client
