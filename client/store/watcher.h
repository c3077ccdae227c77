#ifndef STRATA_CLIENT_STORE_WATCHER_H_
#define STRATA_CLIENT_STORE_WATCHER_H_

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
#include "client/store/watches.h"

namespace strata::client {

// Between the stream that all watches of a client share and one reader: what
// has come and was not read. A reader that does not keep up does not hold up
// others, and costs no more than a bound: its watch rests, and goes on where it
// was once there is room. Thread-safe.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  // `on_ready` is called on the client's thread when there is something after
  // Next had nothing; null: nobody is told.
  Watcher(WatchSpec spec, std::function<void()> on_ready)
      : on_ready_(std::move(on_ready)), spec_(std::move(spec)) {}

  // --- the reader ---
  // Waits at most `timeout`; nullopt: nothing came, or it was stopped. An error
  // is said again and again. The first update is kCreated, later ones are
  // kEvents or kProgress.
  StatusOr<std::optional<WatchUpdate>> Next(Duration timeout);
  void Stop();
  // See WatchReader::NotifyWhenReady.
  void NotifyOnce(const std::function<void()>& on_ready);
  // The first revision that can be watched, if that is why it ended.
  Revision compact_revision() const;
  // True once when a paused watch has room again: Attach is then due.
  bool TakeWakeUp();

  // --- the channel's loop ---
  // Starts or resumes the watch.
  void Attach(Watches* watches);
  void Detach(Watches* watches);
  void End(const Status& why, Revision compact_revision);

 private:
  void Take(Watches* watches, WatchUpdate update);
  // Wakes a reader that waits. True: on_ready_ is to be called, without the
  // lock.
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
  bool asked_ GUARDED_BY(mutex_) = true;  // Next had nothing since it was told
  Status end_ GUARDED_BY(mutex_);         // OK: it goes on
  Revision compact_revision_ GUARDED_BY(mutex_);
};

}  // namespace strata::client

#endif  // STRATA_CLIENT_STORE_WATCHER_H_
