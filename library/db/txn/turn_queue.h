#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "library/db/txn/claims.h"
#include "library/db/txn/footprint.h"
#include "library/db/txn/interval_map.h"
#include "library/db/txn/outside_writes.h"
#include "strata/db.h"

namespace strata::api {

// Lets the transactions of one Db that conflict commit in order of arrival. It
// is only about fairness: the compares of each commit keep the data right.
//
// A transaction enters at its first commit, and keeps its place through its
// retries. While the queue is empty, one with a LocalStore enters only after a
// conflict. It is *blocked* while an earlier one conflicts with it, unless that
// one has *expired*: it has not been blocked, and has not called for longer
// than its patience. So the oldest is never blocked, no later one overtakes it,
// and a caller that hangs, or that waits for a later transaction, delays the
// others only once.
//
// Places are indexed by their keys, and a blocked one follows only the last
// that blocks it. So a call costs the same however many others wait.
//
// Thread-safe.
class TurnQueue {
 public:
  class Place;

 private:
  // The places that read, or that write, one interval.
  struct Line {
    std::map<uint64_t, Place*> places;  // by number
    Revision written{};                 // the last commit that changed it
  };
  using Lines = IntervalMap<Line>;
  // Each place has one node in both, so that a move allocates nothing.
  using Followers = std::multimap<uint64_t, Place*>;  // by the blocker, or 0
  using Expiries = std::multimap<Time, Place*>;

 public:
  // A transaction's place. The queue's mutex guards all fields.
  class Place {
    friend class TurnQueue;

    uint64_t number_ = 0;  // in order of arrival; 0: not in the queue
    std::vector<Lines::Entry> reads_;
    std::vector<Lines::Entry> writes_;
    Revision revision_;
    Followers::iterator following_;
    Expiries::iterator expiry_;  // Time::max() while blocked or expired
    Duration patience_{};
    Time entered_{};
    Time next_poll_{};  // while it is blocked
    const Place* blocker_ = nullptr;
    bool expired_ = false;
    bool woken_ = false;  // since its last Poll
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

  // Whether no transaction has a place. The answer may be outdated.
  bool empty() const { return places_.load(std::memory_order_relaxed) == 0; }

  // Adds `place` at the end, or updates it where it is.
  void Enter(Place* place, const Footprint& keys, Duration patience);
  Turn Poll(Place* place);
  // Sleeps until `place` should poll again, or for `timeout`.
  void Wait(Place* place, Duration timeout);
  // `on_ready` is called with the mutex held.
  void NotifyWhenReady(Place* place, std::function<void()> on_ready);
  // `committed` is the revision of its writes, or 0. Does nothing for a place
  // that is not in the queue. Allocates nothing.
  void Leave(Place* place, Revision committed);

  // The other things that a Db's transactions share.
  KnownClaims& claims() { return claims_; }
  OpenAttempts& attempts() { return attempts_; }
  // See ReadTransactionsFromViews. Constant once the Db is in use.
  bool reads_views() const { return reads_views_; }
  void set_reads_views() { reads_views_ = true; }

 private:
  void Unindex(Place* place) REQUIRES(mutex_);
  const Place* BlockerOf(const Place* place) REQUIRES(mutex_);
  // Finds its blocker again. Without one, its patience restarts.
  void Update(Place* place, Time now) REQUIRES(mutex_);
  void UpdateFollowers(const Place* place, Time now) REQUIRES(mutex_);
  void Expire(Time now) REQUIRES(mutex_);
  void Wake(Place* place) REQUIRES(mutex_);
  // Unless it will poll in time to notice that its blocker has expired.
  void WakeIfLate(Place* place) REQUIRES(mutex_);

  const std::unique_ptr<Loop> clock_;
  const uint64_t forks_;
  KnownClaims claims_;
  OpenAttempts attempts_;
  bool reads_views_ = false;
  std::atomic<size_t> places_ = 0;
  Mutex mutex_;
  uint64_t last_number_ GUARDED_BY(mutex_) = 0;
  Lines readers_ GUARDED_BY(mutex_);
  Lines writers_ GUARDED_BY(mutex_);
  Followers followers_ GUARDED_BY(mutex_);
  Expiries expiries_ GUARDED_BY(mutex_);
};

}  // namespace strata::api
