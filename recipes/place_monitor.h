#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/common/lock_queue.h"
#include "recipes/session_core.h"
#include "strata/txn.h"

namespace strata {

// Whether the store was unreachable, so that a retry may succeed.
bool IsOutage(const Status& status);
Status KeyIsGone();
// Refuses to wait for a key that would never end by itself.
Status CheckIsContender(const KeyValue& earlier);

// Follows one key in a LockQueue until it is deleted. It runs on the session's
// loop, and needs no thread while it waits. Thread-safe.
class PlaceMonitor : public std::enable_shared_from_this<PlaceMonitor> {
 public:
  PlaceMonitor(std::shared_ptr<SessionCore> core, const LockQueue& queue,
               Revision created);

  // Call one of these two, once. For a key that is the oldest:
  void StartAsHolder();
  // `done` is called once: when it is the oldest, or cannot become that.
  void StartAsWaiter(std::function<void(const Status&)> done);
  void Stop();

  bool holds() const { return state_ == State::kHolding; }
  bool was_first() const { return was_first_; }
  bool ended() const { return state_ == State::kEnded; }

 private:
  enum class State { kWaiting, kHolding, kEnded };

  // Runs `step` on the loop, unless this has ended by then.
  template <typename Step>
  void After(Duration delay, Step step);

  // The rest runs on the loop.
  void Tick();
  void Look();
  void OnLooked(const StatusOr<TxnAnswer>& answer);
  void Watch(const std::vector<std::string>& keys, Revision seen);
  void ReadWatches();
  void Fail(const Status& error);
  void End(const Status& why);

  const std::shared_ptr<SessionCore> core_;
  const LockQueue queue_;
  const std::string key_;
  const Revision created_;
  std::atomic<State> state_ = State::kWaiting;
  std::atomic<bool> was_first_ = false;

  std::function<void(const Status&)> done_;
  // For deletes of the key and its predecessor.
  std::vector<std::unique_ptr<WatchReader>> watches_;
  Revision seen_;         // of the read that they follow
  bool looking_ = false;  // a read is in flight
  bool notified_ = true;  // all watches can notify
};

}  // namespace strata
