#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/sharded_pointer.h"
#include "base/status.h"
#include "library/embedded/call_gate.h"
#include "node/directory/read_only_store.h"
#include "strata/db.h"

namespace strata::embed {

// The state that a read-only Db shows, on which its watches wait. Thread-safe.
class CurrentStore {
 public:
  using Pointer = std::shared_ptr<const node::ReadOnlyStore>;

  // `latest`, if given, brings the store up to date and calls Set. It may also
  // set none for a while.
  explicit CurrentStore(std::function<StatusOr<Pointer>()> latest = nullptr)
      : latest_(std::move(latest)) {}

  // The store for a read. REQUIRES: the Db is not closed
  StatusOr<Pointer> Latest() const {
    return latest_ != nullptr ? latest_() : Get();
  }

  // Null once the Db is closed.
  Pointer Get() const { return store_.Share(); }
  void Set(const Pointer& store);
  // The revision of the last store that was set.
  Revision revision() const;

  // Returns when the revision reaches `wanted`, the Db is closed, `stopped` is
  // set and Wake is called, after `timeout`, or spuriously.
  void Wait(Revision wanted, const std::atomic<bool>& stopped,
            Duration timeout);
  void Wake();
  // Like Wait, but calls `on_ready` once instead of blocking. It replaces the
  // earlier function of `reader`; null only removes that.
  void Notify(const WatchReader* reader, Revision wanted,
              const std::function<void()>& on_ready);

 private:
  AtomicShardedPointer<const node::ReadOnlyStore> store_;  // set under mutex_
  const std::function<StatusOr<Pointer>()> latest_;

  mutable Mutex mutex_;
  CondVar changed_;
  Revision revision_ GUARDED_BY(mutex_);
  std::map<const WatchReader*, std::function<void()>> waiting_
      GUARDED_BY(mutex_);
};

// A watch that reads the changes of whichever store Refresh has set. The
// arguments are shared with the Db, which the reader may outlive. REQUIRES: a
// Call
StatusOr<std::unique_ptr<WatchReader>> WatchCurrentStore(
    std::shared_ptr<CurrentStore> current, std::shared_ptr<CallGate> calls,
    std::shared_ptr<const Loop> clock, const WatchRequest& request);

}  // namespace strata::embed
