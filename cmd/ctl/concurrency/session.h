#ifndef STRATA_CMD_CTL_CONCURRENCY_SESSION_H_
#define STRATA_CMD_CTL_CONCURRENCY_SESSION_H_

#include <cstdint>
#include <memory>
#include <string>

#include "base/status.h"
#include "client/store/renewals.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/live/loop_bound.h"
#include "cmd/ctl/live/watch_feed.h"
#include "proto/rpc.pb.h"

// Locks and elections as etcd's clients have them: who takes part has a key
// below the name, "name/694d81...", which ends with its lease; the oldest key
// is who holds the lock, or leads.
namespace strata::ctl {

// What happens meanwhile.
struct SessionEvent {
  enum class What {
    kInterrupt,  // a signal asks to end
    kLeaseLost,
    kWatch,
  } what;
  etcdserverpb::WatchResponse watched = {};
  size_t watch = 0;  // which one of the session's
};

// One that takes part. Used by the main thread.
class Session {
 public:
  // For who only looks on, without a lease.
  explicit Session(Context* context);
  // Ends the lease, and so gives the place back at once.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Takes a place in the queue, with a lease that is kept alive from now on.
  Status Enter(const std::string& name, const std::string& value,
               int64_t ttl_seconds);
  // Until there is nobody before us. Canceled if interrupted, NotFound if the
  // lease was lost meanwhile. The answer has our key.
  StatusOr<etcdserverpb::RangeResponse> WaitForTurn();

  // Once the cluster has responded to this session, retries through an outage
  // until it is interrupted or the lease is lost, with WaitForTurn's errors.
  // REQUIRES: no watch is running
  StatusOr<etcdserverpb::RangeResponse> Read(
      const etcdserverpb::RangeRequest& request);

  // Reports changes of what `request` says; replaces the watch before.
  Status Watch(const etcdserverpb::WatchCreateRequest& request);
  void EndWatch();
  SessionEvent Next();

  const std::string& key() const { return key_; }

 private:
  StatusOr<int64_t> Grant(int64_t ttl_seconds);
  Status WaitUntilDeleted(const std::string& key, int64_t revision);

  Context* const context_;
  Inbox<SessionEvent> events_;
  std::unique_ptr<Interrupts> interrupts_;
  std::string prefix_;
  std::string key_;
  int64_t lease_ = 0;
  int64_t revision_ = 0;  // of the key's creation
  std::unique_ptr<LoopBound<client::LeaseKeeper>> keeper_;
  std::unique_ptr<WatchFeed> watches_;
  size_t watch_ = 0;  // the latest; what earlier ones said does not count
};

// The oldest key below `prefix`, or the youngest that is not after
// `max_revision`.
etcdserverpb::RangeRequest OldestOf(const std::string& prefix);
etcdserverpb::RangeRequest YoungestOf(const std::string& prefix,
                                      int64_t max_revision);

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_CONCURRENCY_SESSION_H_
