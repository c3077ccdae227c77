#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "base/random.h"
#include "engine/store/change_reader.h"
#include "engine/watch/interest.h"
#include "engine/watch/large_revision.h"
#include "engine/watch/turns.h"
#include "engine/watch/watch_hub.h"
#include "engine/watch/watcher.h"
#include "engine/watch/window.h"

namespace strata::engine {

// The WatchHub. Only the feeder feeds events. Any thread may create or cancel
// watchers and take responses, under mutex_, which is never held while waiting
// for the store or a client.
//
// Files: hub.cc (streams and watchers), take.cc (the responses of Next()),
// feeding.cc and large_feeding.cc, progress.cc (progress notifications).
class WatchHubImpl final : public WatchHub {
 public:
  // While all watchers together hold little, each may wait for this many events
  // instead of limits::kWatchPendingEvents. Watchers that fall behind tend to
  // read the store separately, which multiplies the work of a busy member.
  static constexpr uint64_t kBurstEvents = 4096;

  // `max_large_bytes` bounds the memory for large revisions: LargeEventsCache.
  WatchHubImpl(Store* store, Loop* feeder, const WatchHubOptions& options,
               Logger* logger, uint64_t max_large_bytes = UINT64_MAX,
               uint64_t max_watchers = limits::kMaxWatchers,
               uint64_t burst_events = kBurstEvents);
  ~WatchHubImpl() override;

  using WatchHub::NewStream;
  std::unique_ptr<WatchStream> NewStream(std::function<void()> on_ready,
                                         WatchOutlet outlet) override;
  void Published() override;
  void CallAll() override;
  using WatchHub::QueueStep;
  void QueueStep(std::function<void()> step, uint64_t client) override;
  WatchCounters counters() const override;
  void ReportProgress(const std::function<void()>& done) override;

  // Aborts if an invariant is violated. For tests.
  void Check() const;
  // Bytes of events waiting in the window. For tests.
  size_t window_bytes() const;

 private:
  class Handle;

  // The result of feeding a chunk: streams to notify, events that need prev_kv.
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
  void PostStep();
  void RunStep();
  void Wake() REQUIRES(mutex_);   // starts feeding
  void Sleep() REQUIRES(mutex_);  // there are no watchers

  // --- take.cc ---
  std::optional<WatchResponse> Next(Stream* stream) REQUIRES(mutex_);
  bool NextAll(Stream* stream, std::vector<SharedResponse>* responses)
      REQUIRES(mutex_);
  // Whether the watcher's next response would be `response` but for the id, and
  // would leave nothing pending.
  bool WaitsFor(const Watcher& watcher, const WatchResponse& response) const
      REQUIRES(mutex_);
  // The watcher's first `count` pending events are in a response.
  void Taken(Watcher* watcher, size_t count) REQUIRES(mutex_);
  // The watcher has nothing pending any more.
  void Emptied(Watcher* watcher) REQUIRES(mutex_);
  std::optional<WatchResponse> TakeEvents(Watcher* watcher) REQUIRES(mutex_);
  std::optional<WatchResponse> TakeProgress(Stream* stream) REQUIRES(mutex_);
  bool MayTellProgress(const Stream& stream) const REQUIRES(mutex_);
  void ReleasePending(Watcher* watcher) REQUIRES(mutex_);
  // Drops the pending events; they will be read from the store again.
  void FallBehind(Watcher* watcher) REQUIRES(mutex_);

  // --- feeding.cc and large_feeding.cc ---
  void Post();  // any thread
  void Run();
  bool FeedNew();
  bool FeedBehind();
  // Makes behind_reader_ read the keys of all these watchers, or resets it if
  // they have too many ranges.
  void Cover(const std::vector<Watcher*>& chosen) REQUIRES(mutex_);
  // For the synced watchers if `live`, or else for those that are behind. A
  // revision that does not fit in memory comes alone and `sieved`: with only
  // the changes that its watchers so far want. If even those do not fit, the
  // watchers of the most are canceled.
  StatusOr<ChangeList> ReadChanges(ChangeRequest request, bool live,
                                   bool* sieved) EXCLUDES(mutex_);
  StatusOr<ChangeList> ReadWatched(const ChangeRequest& request, bool live,
                                   uint64_t fit) EXCLUDES(mutex_);
  std::vector<Watcher*> WatchersOf(Revision revision, bool live) const
      REQUIRES(mutex_);
  // False if the revision has got another watcher since it was sieved.
  bool SievedForAll(Revision revision, bool live) const REQUIRES(mutex_);
  // One step of a large revision; resets `*large` after the last one.
  void FeedLarge(std::unique_ptr<LargeRevision>* large);
  // These return false, and deliver nothing, if events must be built first.
  bool DeliverNewLarge(LargeRevision* large, Fed* fed) REQUIRES(mutex_);
  bool DeliverBehindLarge(LargeRevision* large, Fed* fed) REQUIRES(mutex_);
  void Deliver(const LargeRevision& large, LargeDelivery delivery,
               Revision header, Fed* fed) REQUIRES(mutex_);
  void RefuseTooLarge(const std::vector<Watcher*>& watchers,
                      const std::string& why, Fed* fed) REQUIRES(mutex_);
  // Whether a synced watcher has space for events of `revision`. If not, it is
  // behind from now on.
  bool KeepsUp(Watcher* watcher, Revision revision) REQUIRES(mutex_);
  // Adds the window's `number`, of `revision`, to the watcher's pending events.
  void AddPending(Watcher* watcher, uint64_t number, Revision revision,
                  bool live, Revision header, Fed* fed) REQUIRES(mutex_);
  // The watchers have been fed everything before `next`.
  void Advance(const std::vector<Watcher*>& chosen, Revision next, Fed* fed)
      REQUIRES(mutex_);
  void Finish(Fed* fed);
  void PostBehind();
  void RunBehind();
  // Notifies the streams that responses are ready.
  struct ReadyStream {
    std::shared_ptr<Stream> stream;
    size_t events = 0;  // that it will send in its first turn; at least 1
  };
  using StreamList = std::vector<ReadyStream>;
  void NotifyInTurns(StreamList streams) EXCLUDES(mutex_);
  static void NotifyStreams(const StreamList& streams);
  void LeaveBehind() REQUIRES(mutex_);
  // Returns the first revision that it has left for the next step.
  Revision DeliverNew(const ChangeList& list, Fed* fed) REQUIRES(mutex_);
  void DeliverBehind(const ChangeList& list, Revision from, Revision now,
                     Fed* fed) REQUIRES(mutex_);
  // Gives the change to the watchers of its key that want it: the synced ones
  // if `live`, or else the chosen ones.
  void Match(const Change& change, bool live, Revision header, Fed* fed)
      REQUIRES(mutex_);
  void RefuseCompacted(Fed* fed) REQUIRES(mutex_);
  void RefuseDamaged(const Status& status,
                     const std::vector<Watcher*>& watchers, Fed* fed)
      REQUIRES(mutex_);
  std::vector<Watcher*> Watchers() const REQUIRES(mutex_);
  // If the stream is idle, adds it to the streams to notify.
  void Touch(Stream* stream, Fed* fed) REQUIRES(mutex_);
  void TouchProgress(Fed* fed) REQUIRES(mutex_);

  // --- progress.cc ---
  void SetProgressTimer(Stream* stream) REQUIRES(mutex_);
  void NotifyQuietWatchers(Stream* stream);
  void NoticeCompaction(Revision compacted) REQUIRES(mutex_);
  // Schedules a progress notification for each watcher that wants them, and
  // whose client has not seen `revision`.
  void NotifyWatchersBefore(Revision revision, Fed* fed) REQUIRES(mutex_);
  void SetProgressDue(Watcher* watcher, Fed* fed) REQUIRES(mutex_);
  void ClearProgressDue(Watcher* watcher) REQUIRES(mutex_);
  void FinishReportIfTaken() REQUIRES(mutex_);

  // Constant after construction.
  Store* const store_;
  Loop* const feeder_;
  const WatchHubOptions options_;
  const uint64_t max_watchers_;
  const uint64_t burst_events_;
  Logger* const logger_;
  Tasks tasks_;  // on feeder_

  std::atomic<bool> awake_{false};   // there are watchers
  std::atomic<bool> posted_{false};  // Run is posted
  // An event of a large revision has had a damaged previous value.
  std::atomic<bool> large_damage_{false};
  std::atomic<bool> posted_behind_{false};  // RunBehind is posted

  // Used by the feeder only: the large revisions that are being prepared.
  std::unique_ptr<LargeRevision> new_large_;
  std::unique_ptr<LargeRevision> behind_large_;
  LargeEventsCache large_events_;
  // Also the feeder's. Reads the past for the watchers with Watcher::covered.
  std::optional<ChangeReader> behind_reader_;

  mutable Mutex mutex_;
  Turns steps_ GUARDED_BY(mutex_);            // from QueueStep
  bool stepping_ GUARDED_BY(mutex_) = false;  // RunStep is posted or running
  Random random_ GUARDED_BY(mutex_);
  InterestIndex interests_ GUARDED_BY(mutex_);
  EventWindow window_ GUARDED_BY(mutex_);
  // The last revision matched against synced watchers; valid while awake.
  Revision fed_ GUARDED_BY(mutex_);
  BehindList behind_ GUARDED_BY(mutex_);
  // The next step for behind_ reads this many times the usual changes.
  uint64_t step_factor_ GUARDED_BY(mutex_) = 1;
  std::set<std::shared_ptr<Stream>> streams_ GUARDED_BY(mutex_);
  // Streams with an unanswered progress request.
  std::set<Stream*> progress_wanted_ GUARDED_BY(mutex_);
  // The number of watchers whose progress notification has not been taken yet.
  size_t progress_due_ GUARDED_BY(mutex_) = 0;
  // The callback of ReportProgress, which runs when that number reaches 0.
  std::function<void()> progress_taken_ GUARDED_BY(mutex_);
  // A compaction causes progress notifications. These are the revision of the
  // last compaction that was noticed, whether its notifications are still to be
  // sent, and the earliest time for the next round of them.
  Revision compacted_ GUARDED_BY(mutex_);
  bool compaction_due_ GUARDED_BY(mutex_) = false;
  Time next_compaction_report_ GUARDED_BY(mutex_) = {};
  size_t watchers_ GUARDED_BY(mutex_) = 0;
  uint64_t pending_events_ GUARDED_BY(mutex_) = 0;
  // Previous values read since window_, which does not count them, was empty.
  uint64_t prev_bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t events_taken_ GUARDED_BY(mutex_) = 0;
  std::vector<Watcher*> takers_ GUARDED_BY(mutex_);  // of one change; reused
};

}  // namespace strata::engine
