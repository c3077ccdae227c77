#ifndef STRATA_ENGINE_WATCH_HUB_IMPL_H_
#define STRATA_ENGINE_WATCH_HUB_IMPL_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "engine/watch/interest.h"
#include "engine/watch/watch_hub.h"
#include "engine/watch/watcher.h"
#include "engine/watch/window.h"

namespace strata {

// The WatchHub. The feeder is the only one to feed; any thread begins, cancels
// and takes, under mutex_, which is never held while the store or a client is
// waited for.
//
// Files: hub.cc (streams and watchers), take.cc (what Next() says), feeding.cc
// (feeding).
class WatchHubImpl final : public WatchHub {
 public:
  WatchHubImpl(Store* store, Loop* feeder, const WatchHubOptions& options,
               Logger* logger);
  ~WatchHubImpl() override;

  using WatchHub::NewStream;
  std::unique_ptr<WatchStream> NewStream(
      std::function<void()> on_ready, std::function<void()> on_told) override;
  void Published() override;
  void CallAll() override;
  WatchCounters counters() const override;

  // Aborts if what must hold does not. For tests.
  void Check() const;
  // What waits in the window. For tests.
  size_t window_bytes() const;

 private:
  class Handle;

  // What was posted finds the hub through it, or finds it gone.
  struct Anchor {
    Mutex mutex;
    WatchHubImpl* hub GUARDED_BY(mutex);
  };
  // What a chunk of changes has done: whom to tell, and what to read for them.
  struct Fed {
    std::vector<std::weak_ptr<Stream>> ready;
    std::vector<std::shared_ptr<const WatchEvent>> prev_wanted;
  };

  // --- hub.cc ---
  void Close(Stream* stream) REQUIRES(mutex_);
  void Watch(Stream* stream, const WatchRequest& request) REQUIRES(mutex_);
  void Refuse(Stream* stream, const std::string& reason) REQUIRES(mutex_);
  void Cancel(Stream* stream, WatchId id, std::string reason = {})
      REQUIRES(mutex_);
  std::vector<WatchId> CancelFor(
      Stream* stream, const std::function<std::string(const KeyRange&)>& why)
      REQUIRES(mutex_);
  void RequestProgress(Stream* stream) REQUIRES(mutex_);
  Status CheckRequest(const Stream& stream, const KeyRange& range,
                      const WatchRequest& request) const REQUIRES(mutex_);
  void AddWatcher(Stream* stream, const KeyRange& range,
                  const WatchRequest& request, Revision now) REQUIRES(mutex_);
  void RemoveWatcher(Watcher* watcher) REQUIRES(mutex_);
  void Wake() REQUIRES(mutex_);   // has the feeding begin
  void Sleep() REQUIRES(mutex_);  // there are no watchers

  // --- take.cc ---
  std::optional<WatchResponse> Next(Stream* stream) REQUIRES(mutex_);
  // The watcher has nothing pending any more.
  void Emptied(Watcher* watcher) REQUIRES(mutex_);
  std::optional<WatchResponse> TakeEvents(Watcher* watcher) REQUIRES(mutex_);
  std::optional<WatchResponse> TakeProgress(Stream* stream) REQUIRES(mutex_);
  bool MayTellProgress(const Stream& stream) const REQUIRES(mutex_);
  void ReleasePending(Watcher* watcher) REQUIRES(mutex_);
  // Forgets what is pending: it will be read from the store.
  void FallBehind(Watcher* watcher) REQUIRES(mutex_);

  // --- feeding.cc ---
  void Post();  // any thread
  static void RunPosted(const std::shared_ptr<Anchor>& anchor);
  void Run();
  bool FeedNew();
  bool FeedBehind();
  void Finish(Fed* fed);
  void PostBehind();
  void RunBehind();
  // Has the streams told that there is something.
  using Told = std::vector<std::shared_ptr<Stream>>;
  static void Tell(const Told& told);
  static void OnProgressTimer(const std::shared_ptr<Anchor>& anchor,
                              const std::weak_ptr<Stream>& weak);
  void MarkProgress(Stream* stream);
  void LeaveBehind() REQUIRES(mutex_);
  void DeliverNew(const Change& change, Fed* fed) REQUIRES(mutex_);
  void DeliverBehind(const ChangeList& list, Revision from, Revision now,
                     Fed* fed) REQUIRES(mutex_);
  // Gives the change to each watcher of its key that `takes(watcher)` it.
  template <typename Takes>
  void Match(const Change& change, bool live, Revision header,
             const Takes& takes, Fed* fed) REQUIRES(mutex_);
  void RefuseCompacted(Fed* fed) REQUIRES(mutex_);
  void RefuseDamaged(const Status& status,
                     const std::vector<Watcher*>& watchers, Fed* fed)
      REQUIRES(mutex_);
  std::vector<Watcher*> Watchers() const REQUIRES(mutex_);
  // Has the stream's owner told that there is something, if it waits.
  void Touch(Stream* stream, Fed* fed) REQUIRES(mutex_);
  void TouchProgress(Fed* fed) REQUIRES(mutex_);
  void SetProgressTimer(Stream* stream) REQUIRES(mutex_);

  // Constant after construction.
  Store* const store_;
  Loop* const feeder_;
  const WatchHubOptions options_;
  Logger* const logger_;
  const std::shared_ptr<Anchor> anchor_;

  std::atomic<bool> awake_{false};          // there are watchers
  std::atomic<bool> posted_{false};         // Run is
  std::atomic<bool> posted_behind_{false};  // RunBehind is

  mutable Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
  InterestIndex interests_ GUARDED_BY(mutex_);
  EventWindow window_ GUARDED_BY(mutex_);
  // What synced watchers have been matched with; while awake.
  Revision fed_ GUARDED_BY(mutex_);
  BehindList behind_ GUARDED_BY(mutex_);
  // The next step for those reads so many times the usual changes.
  uint64_t step_factor_ GUARDED_BY(mutex_) = 1;
  std::set<std::shared_ptr<Stream>> streams_ GUARDED_BY(mutex_);
  // Streams of which a progress response was asked for.
  std::set<Stream*> progress_wanted_ GUARDED_BY(mutex_);
  size_t watchers_ GUARDED_BY(mutex_) = 0;
  uint64_t pending_events_ GUARDED_BY(mutex_) = 0;
  uint64_t events_taken_ GUARDED_BY(mutex_) = 0;
  std::vector<Watcher*> takers_ GUARDED_BY(mutex_);  // of one change; reused
};

}  // namespace strata

#endif  // STRATA_ENGINE_WATCH_HUB_IMPL_H_
