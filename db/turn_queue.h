#ifndef STRATA_DB_TURN_QUEUE_H_
#define STRATA_DB_TURN_QUEUE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "db/key_bounds.h"
#include "strata/db.h"

namespace strata::api {

// The keys of one attempt of a transaction.
struct Footprint {
  // Each is sorted by `begin`.
  std::vector<KeyBounds> reads = {};
  std::vector<KeyBounds> writes = {};
  Revision revision{};  // of the reads
};

// Lets the transactions of one Db that conflict commit in order of arrival. It
// is only about fairness: the compares of each commit keep the data right.
//
// A transaction enters at its first commit, and keeps its place through its
// retries. It is *blocked* while an earlier one conflicts with it, unless that
// one has *expired*: it has not been blocked, and has not called for longer
// than its patience. So the oldest is never blocked, no later one overtakes it,
// and a caller that hangs, or that waits for a later transaction, delays the
// others only once.
//
// Thread-safe.
class TurnQueue {
 public:
  // A transaction's place. The queue's mutex guards all fields.
  class Place {
    friend class TurnQueue;

    Footprint keys_;
    Duration patience_{};
    Time expires_{};
    bool blocked_ = false;
    bool woken_ = false;  // unblocked since its last Poll
    bool stale_ = false;
    CondVar wake_;
    std::function<void()> on_ready_;
  };
  struct Turn {
    Duration pause{};    // 0: it is not blocked. Else: when to poll again.
    bool stale = false;  // a key that it read has changed since Enter
  };

  // Returns the queue of the Db behind `db`, and prepends to `*prefix` what
  // `db` adds to its keys. A forked child gets an empty queue.
  static TurnQueue* Of(Db* db, std::string* prefix);
  // For the queue that Of has created, or null.
  static void Destroy(TurnQueue* queue);

  explicit TurnQueue(std::unique_ptr<Loop> clock);

  Time Now() const { return clock_->Now(); }

  // Adds `place` at the end, or updates it where it is.
  void Enter(Place* place, Footprint keys, Duration patience);
  Turn Poll(Place* place);
  // Sleeps until `place` is unblocked after its last Poll, or for `timeout`.
  void Wait(Place* place, Duration timeout);
  // `on_ready` is called with the mutex held.
  void NotifyWhenReady(Place* place, std::function<void()> on_ready);
  // `committed` is the revision of its writes, or 0. Does nothing for a place
  // that is not in the queue.
  void Leave(Place* place, Revision committed);

  // Until this time, commits need not look for another process's Priority.
  std::atomic<Time>& unopposed_until() { return unopposed_until_; }

 private:
  const Place* BlockerOf(const Place* place, Time now) const REQUIRES(mutex_);
  void Unblock(Time now) REQUIRES(mutex_);

  const std::unique_ptr<Loop> clock_;
  const uint64_t forks_;
  std::atomic<Time> unopposed_until_ = Time();
  Mutex mutex_;
  std::vector<Place*> places_ GUARDED_BY(mutex_);  // oldest first
};

}  // namespace strata::api

#endif  // STRATA_DB_TURN_QUEUE_H_
