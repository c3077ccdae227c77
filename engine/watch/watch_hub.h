#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/types.h"
#include "engine/requests.h"
#include "engine/store/store.h"
#include "engine/watch/event.h"

// Watching the store: etcd's watch without a wire.
//
// A watcher is a cursor in the store's changes, which are in revision order. A
// synced watcher is fed as changes are published: they are matched with all
// watchers by an index of keys and ranges, and each is encoded once. A watcher
// that is behind (it began in the past, or its client is slow) is fed from the
// store, some changes at a time, together with the other watchers at those
// revisions.
//
// The guarantees to a watcher, as long as it is not cancelled:
//   ordered      its events arrive in revision order
//   unique       no event arrives twice
//   reliable     no event in between is omitted
//   atomic       all events of a revision arrive in one response
//   resumable    a watcher that starts at the revision after the last one seen,
//                on any stream and after any restart, continues without a gap
//   bookmarkable a progress response of revision r means that all events up to
//                r have been delivered
// tests/correctness/watch/checker.h detects violations of them.
namespace strata::engine {

// "\0", which replaces an empty key; as a range end it means no upper bound.
inline constexpr std::string_view kSmallestKey("\0", 1);

// The watched range. A range without a key begins at the smallest key.
inline KeyRange WatchedRange(const KeyRange& range) {
  return {.key = range.key.empty() ? kSmallestKey : range.key,
          .end = range.end};
}

using EventList = std::vector<std::shared_ptr<const WatchEvent>>;

// The events [begin, end) of a list that many watchers share.
struct EventRun {
  std::shared_ptr<const EventList> list = {};
  size_t begin = 0;
  size_t end = 0;
};

// A response from a stream to its client. A value.
struct WatchResponse {
  WatchId id{};
  // For new events, the last one's revision; else the store's when it was read.
  Revision revision{};
  bool created = false;
  bool canceled = false;
  std::string cancel_reason = {};
  // The first revision that can be watched, if compaction canceled the watcher.
  Revision compact_revision{};
  // A response with no events and none of the flags above reports progress.
  EventList events = {};
  bool prev_kv = false;   // as requested
  bool fragment = false;  // as requested
  // Only from NextAll: replaces `events` for a revision with very many of them,
  // which are not listed again for each watcher.
  std::vector<EventRun> runs = {};
  bool stamps = false;  // set and used by the caller that encodes it
};

// One response for several watchers of a stream, which differs only in the id.
struct SharedResponse {
  WatchResponse response = {};
  std::vector<WatchId> also_for = {};  // after response.id, in this order
};

// Takes the events for `watchers` out of `responses`; others keep theirs.
void DropEvents(const std::vector<WatchId>& watchers,
                std::vector<SharedResponse>* responses);

// The watchers of one client. Any thread; calls on one stream, one at a time.
//
// Nothing is queued for a client but its responses to Watch and Cancel (its
// owner bounds them, by controls()) and the numbers of events that all streams
// share. A stream that does not keep up continues from the store.
class WatchStream {
 public:
  // Its watchers are gone when this returns.
  virtual ~WatchStream() = default;

  // Creates a watcher. Its first response from Next() is the outcome: created,
  // or created and canceled with a reason. Call Next() after Watch, Refuse and
  // Cancel: they do not call `on_ready`.
  virtual void Watch(const WatchRequest& request) = 0;
  // Refuses a watch request: the response is created and canceled.
  virtual void Refuse(const std::string& reason) = 0;
  // Unknown ids are ignored, as etcd does.
  virtual void Cancel(WatchId id) = 0;
  // Cancels the watchers of all ranges for which `why` gives a reason, and
  // returns them. `why` may not use the hub.
  virtual std::vector<WatchId> CancelFor(
      const std::function<std::string(const KeyRange&)>& why) = 0;
  // Requests one progress response with kNoWatchId, once all watchers of the
  // stream have every event published before this call. Ignored, as in etcd, if
  // the stream has no watcher or one that starts in the future.
  virtual void RequestProgress() = 0;

  // Returns the next response, or nullopt if there is none yet. After nullopt,
  // `on_ready` is called when there is one.
  virtual std::optional<WatchResponse> Next() = 0;
  // Like Next(), but appends the available responses, up to about the size of
  // one large response. False means none is left, like nullopt from Next().
  virtual bool NextAll(std::vector<SharedResponse>* responses) = 0;

  // Responses to Watch and Cancel that wait for Next().
  virtual size_t controls() const = 0;
  // The watchers that have been created and not canceled.
  virtual size_t watchers() const { return 0; }
};

// etcd's counters of its watches, under their names there.
struct WatchCounters {
  int64_t watch_stream_total = 0;    // open streams
  int64_t watcher_total = 0;         // watchers
  int64_t slow_watcher_total = 0;    // watchers that are behind
  int64_t pending_events_total = 0;  // matched and not yet taken by Next()
  uint64_t events_total = 0;         // taken by Next() since the start
};

struct WatchHubOptions {
  // Time between progress responses to a watcher that wants them, plus up to a
  // tenth, so that they are spread out. A watcher also gets one after a
  // compaction beyond the last revision that it has seen, because its client
  // could not resume the watch from that revision.
  Duration progress_interval = std::chrono::minutes(10);
  uint64_t random_seed = 1;
};

// A destination that several streams write to, such as a connection.
struct WatchOutlet {
  const void* id = nullptr;  // only compared
  std::function<void()> flush = nullptr;
  uint64_t client = 0;  // equal for all outlets of one caller
};

// All watchers of a store. Thread-safe.
class WatchHub {
 public:
  // Feeds on `feeder`. `store`, `feeder` and `logger` must outlive the hub.
  static std::unique_ptr<WatchHub> New(Store* store, Loop* feeder,
                                       const WatchHubOptions& options,
                                       Logger* logger);
  // Waits for what runs on the feeder. REQUIRES: no stream is left
  virtual ~WatchHub() = default;

  // `on_ready` is called on the feeder, one at a time, and perhaps once more
  // while or after the stream is destroyed: it must be safe to call then.
  std::unique_ptr<WatchStream> NewStream(std::function<void()> on_ready) {
    return NewStream(std::move(on_ready), WatchOutlet());
  }
  // Among the streams that the same changes affect, those of one outlet have
  // their `on_ready` called, and then their `flush`, before those of the next.
  // So an outlet is written to once, while its bytes are in the CPU cache.
  virtual std::unique_ptr<WatchStream> NewStream(std::function<void()> on_ready,
                                                 WatchOutlet outlet) = 0;

  // Call when new changes become visible. Costs next to nothing if there are no
  // watchers, and wakes the feeder at most once until it has run.
  virtual void Published() = 0;

  // Has `on_ready` called for every stream, on the feeder: use it when what the
  // streams' owners may send has changed.
  virtual void CallAll() = 0;

  // Runs `step` on the feeder, in a task of its own, after the earlier steps of
  // the same WatchOutlet::client. Streams with much to send do it in such
  // steps, so that clients take turns with each other and with new events.
  // Dropped if the hub is destroyed.
  virtual void QueueStep(std::function<void()> step, uint64_t client) = 0;
  void QueueStep(std::function<void()> step) { QueueStep(std::move(step), 0); }

  virtual WatchCounters counters() const = 0;

  // Sends a progress response to each watcher that wants such responses and has
  // not seen the newest revision, so that its client can resume on another
  // member. Calls `done` on the feeder once the streams have taken all these
  // responses, which never happens if a client does not read. A later call
  // replaces a `done` that has not run yet.
  virtual void ReportProgress(const std::function<void()>& done) { done(); }
};

}  // namespace strata::engine
