#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "library/embedded/lease_times.h"
#include "library/embedded/node_db.h"

namespace strata::embed {

// Lets locks expire while their store is closed. An open restarts each lease,
// so a dead holder's lock would never end among programs that run for less than
// its TTL. A file therefore has the wall-clock time of each session's last
// renewal. A session without a time gets its full TTL, once. Thread-safe.
class SessionTimes {
 public:
  SessionTimes(Env* env, std::string path, node::Node* node, const Loop* clock)
      : env_(env), path_(std::move(path)), node_(node), clock_(clock) {}

  // Also call it for a grant. Ignores ordinary leases.
  void NoteRenewal(LeaseId id);
  // Ends the locks whose TTL has passed, and shortens the others. Call it only
  // if no other process has the store open: then no holder is alive, and a jump
  // of the clock does no harm.
  void AgeLocks(NodeDb* db);

 private:
  // Creates the file at its first use. Null after an error.
  LeaseTimes* File() REQUIRES(mutex_);
  Duration AgeOf(LeaseId id);

  Env* const env_;
  const std::string path_;
  node::Node* const node_;
  const Loop* const clock_;
  Mutex mutex_;
  std::unique_ptr<LeaseTimes> times_ GUARDED_BY(mutex_);
  size_t renewals_until_pruning_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::embed
