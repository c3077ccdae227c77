#ifndef STRATA_RECIPES_QUEUE_PLACE_H_
#define STRATA_RECIPES_QUEUE_PLACE_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "recipes/session.h"
#include "recipes/session_core.h"
#include "recipes/txn.h"

namespace strata {

// A session's place in the queue for a name, by etcd's recipe for locks and
// elections, which etcdctl and servers play too: each who wants the name puts a
// key of its own, "name/" and its lease in hexadecimal; the key created first
// has the name; each of the others watches the key created just before its own.
//
// Used by one thread, but for Stop. Failures of the store are waited out: all
// that is asked may be asked again.
class QueuePlace {
 public:
  QueuePlace(const Session& session, std::string_view name);
  // Takes the key back without waiting for that.
  ~QueuePlace();
  QueuePlace(const QueuePlace&) = delete;
  QueuePlace& operator=(const QueuePlace&) = delete;

  // Puts the key and waits for the turn. After an error the key is taken back,
  // as soon as the store can be reached.
  Status Take(std::string_view value, Duration timeout);
  // Without waiting for others: false if any is there.
  StatusOr<bool> TryTake(std::string_view value, Duration timeout);
  // Changes the value of the key that is held.
  Status Write(std::string_view value, Duration timeout);
  // Takes the key back, which goes on after a DeadlineExceeded.
  Status Leave(Duration timeout);
  // Ends a Take that waits, and those to come. Any thread.
  void Stop() { core_->Stop(&waiter_); }

  bool held() const { return held_ && !core_->lost(); }
  const std::string& key() const { return key_; }
  Revision created() const { return created_; }
  // Holds while the key is the one that was put. Borrows from this object.
  Compare Owned() const;

 private:
  struct Call;
  class Removal;

  // Waits for the answer. What failed because the store was away is tried
  // again.
  StatusOr<TxnAnswer> Commit(const Txn& txn);
  StatusOr<TxnAnswer> CommitOnce(const Txn& txn);
  // Has the key put. True if it is the first.
  StatusOr<bool> Enter(std::string_view value);
  Status AwaitTurn();
  Status Rewrite(std::string_view value);
  void TakeBack();

  const std::shared_ptr<SessionCore> core_;
  const std::string prefix_;
  const std::string key_;
  SessionCore::Waiter waiter_;
  std::shared_ptr<Call> call_;        // not answered yet, or null
  std::shared_ptr<Removal> removal_;  // the last one
  Revision created_{};  // of the key; 0: not known, or there is none
  bool held_ = false;
};

}  // namespace strata

#endif  // STRATA_RECIPES_QUEUE_PLACE_H_
