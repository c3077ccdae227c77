#pragma once

#include <memory>

#include "base/mutex.h"
#include "base/status.h"
#include "library/member/cluster_db.h"

namespace strata::server {

// Holds the Db of a Member's current node. There is none until the directory is
// open, and a member that rejoins its cluster gets a new one. Thread-safe.
class DbSlot {
 public:
  // Returns the error that has stopped the member, or Unavailable if it has no
  // open node.
  StatusOr<std::shared_ptr<ClusterDb>> Get() const;
  // The newest Db, even if it is closed; null if there has been none.
  std::shared_ptr<ClusterDb> Last() const;
  // Returns the error that has stopped the member, if there is one.
  Status Set(std::shared_ptr<ClusterDb> db);

  // Makes `why` the result of all calls, unless the member has stopped before.
  // Returns whether it had not.
  bool Stop(const Status& why);
  // Like Stop, but later calls return errors::Stopped() in any case.
  void Close();
  Status stopped() const;  // OK while the member runs
  bool closed() const;

  // Waits for `duration`; returns true, and early, if the member has stopped.
  bool Sleep(Duration duration) const;

 private:
  mutable Mutex mutex_;
  mutable CondVar changed_;
  // Shared with the calls in progress, which a new node does not wait for.
  std::shared_ptr<ClusterDb> db_ GUARDED_BY(mutex_);
  Status stopped_ GUARDED_BY(mutex_);
  bool closed_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::server
