#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/common/lock_queue.h"
#include "recipes/session_core.h"
#include "strata/session.h"
#include "strata/txn.h"

namespace strata {

class PlaceMonitor;

// A session's position in the LockQueue for a name.
//
// Used by one thread, except for Stop, and for `held` during a Write. All
// requests are idempotent, and are retried while the store is unavailable.
class QueuePlace {
 public:
  QueuePlace(const Session& session, std::string_view name);
  // Deletes the key in the background.
  ~QueuePlace();
  QueuePlace(const QueuePlace&) = delete;
  QueuePlace& operator=(const QueuePlace&) = delete;

  // Puts the key and waits until it is the oldest. After an error the key is
  // deleted, as soon as the store is reachable.
  Status Take(std::string_view value, Duration timeout);
  // Like Take, but returns false if there is another contender.
  StatusOr<bool> TryTake(std::string_view value, Duration timeout);
  // See NamedLock::BeginLock.
  Status BeginTake(std::string_view value,
                   std::function<void(const Status&)> done);
  // Changes the value of the key that is held.
  Status Write(std::string_view value, Duration timeout);
  // Deletes the key. After DeadlineExceeded, that continues in the background.
  Status Leave(Duration timeout);
  // Cancels a waiting Take, and all later ones. Any thread.
  void Stop() { core_->Stop(&waiter_); }

  bool held() const;
  const std::string& key() const { return key_; }
  Revision created() const { return created_; }
  // Holds while the key is the one that was put. Borrows from this object.
  Compare Owned() const;

 private:
  struct Call;
  class Removal;

  // Waits for the response, and retries while the store is unavailable.
  StatusOr<TxnAnswer> Commit(const Txn& txn);
  StatusOr<TxnAnswer> CommitOnce(const Txn& txn);
  // Whether it got the lock and has not released it. It may have lost it.
  bool granted() const;
  Status CheckNotEntered();
  // Reserves the name within the session, without waiting for another holder.
  StatusOr<bool> TryReserve(Duration timeout);
  // Puts the key. Returns the oldest one, if that is another.
  StatusOr<std::optional<Record>> Enter(std::string_view value);
  // Records that the key is in the queue, and returns its new monitor.
  PlaceMonitor* Entered();
  Status AwaitTurn();
  Status Rewrite(std::string_view value);
  void TakeBack();

  const std::shared_ptr<SessionCore> core_;
  const LockQueue queue_;
  const std::string key_;
  SessionCore::Waiter waiter_;
  std::shared_ptr<Call> call_;        // in flight, or null
  std::shared_ptr<Removal> removal_;  // the last one
  Revision created_{};                // of the key; 0: unknown or no key
  bool entered_ = false;              // it holds, or waits after BeginTake
  // Of the last key. Shared with its steps on the loop.
  std::shared_ptr<PlaceMonitor> monitor_;
};

}  // namespace strata
