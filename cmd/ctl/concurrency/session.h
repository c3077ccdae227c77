#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/status.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/live/loop_bound.h"
#include "cmd/ctl/live/watch_feed.h"
#include "node/common/lock_queue.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/renewals.h"

namespace strata::ctl {

// An event that occurs while a session waits.
struct SessionEvent {
  enum class What {
    kInterrupt,  // a signal requests the exit
    kLeaseLost,
    kProgramEnded,
    kWatch,
  } what;
  etcdserverpb::WatchResponse watched = {};
  size_t watch = 0;  // which one of the session's
};

// One participant in a LockQueue. Used by the main thread.
//
// The library's recipes do not serve here: the commands print whole responses,
// headers included, and their writes fail after --command-timeout instead of
// being retried.
class Session {
 public:
  // Without Enter, it is an observer and has no lease.
  Session(Context* context, const std::string& name);
  // Revokes the lease, which leaves the queue immediately.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Joins the queue, with a lease that is kept alive from now on.
  Status Enter(const std::string& value, int64_t ttl_seconds);
  // Waits until this session is first in the queue. Canceled if interrupted,
  // NotFound if the lease is lost. The response contains its key.
  StatusOr<etcdserverpb::RangeResponse> WaitForTurn();
  // Waits for an interrupt, the program's end, or the loss of the key, which
  // existed at `revision`. A key is also lost if somebody deletes it.
  SessionEvent::What Hold(int64_t revision);

  // Once the cluster has responded to this session, retries through an outage
  // until it is interrupted or the lease is lost, with WaitForTurn's errors.
  // REQUIRES: no watch is running
  StatusOr<etcdserverpb::RangeResponse> Read(const RangeRequest& request);

  // Watches the keys of `request`, replacing the previous watch.
  Status Watch(const etcdserverpb::WatchCreateRequest& request);
  void EndWatch();
  SessionEvent Next();
  // Makes Next return kProgramEnded. Any thread.
  void ReportProgramEnded() {
    events_.Push({.what = SessionEvent::What::kProgramEnded});
  }

  const LockQueue& queue() const { return queue_; }
  const std::string& key() const { return key_; }

 private:
  StatusOr<int64_t> Grant(int64_t ttl_seconds);
  // Returns kWatch if the key was deleted or the watch has ended, and otherwise
  // the event that came first.
  StatusOr<SessionEvent::What> WatchForDelete(const std::string& key,
                                              int64_t revision);

  Context* const context_;
  const LockQueue queue_;
  Inbox<SessionEvent> events_;
  std::unique_ptr<Interrupts> interrupts_;
  std::string key_;
  int64_t lease_ = 0;
  Revision created_{};  // of the key
  std::unique_ptr<LoopBound<client::LeaseKeeper>> keeper_;
  std::unique_ptr<WatchFeed> watches_;
  size_t watch_ = 0;  // the latest; events of earlier ones are ignored
};

}  // namespace strata::ctl
