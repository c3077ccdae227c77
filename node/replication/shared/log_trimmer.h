#pragma once

#include <cstdint>

#include "base/status.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/shared_context.h"

namespace strata::node {

// Keeps the shared log short. When it has grown enough, the leader stores a
// snapshot, reports that in an entry, and trims the log up to the snapshot
// before. The entries in between are the margin for instances that lag. It also
// replaces a snapshot that is much larger than the store has become, and then
// keeps no margin. Bound to the loop.
class LogTrimmer {
 public:
  LogTrimmer(SharedContext* context, Appender* appender)
      : context_(context),
        appender_(appender),
        thread_(context, "strata-snapshot") {}

  // Whether a leader would start a snapshot now.
  bool IsDue() const;
  bool running() const { return running_; }
  // Starts a snapshot that is due. Unless the instance is `closing`, it first
  // waits for a file that is still shrinking.
  void Tick(bool closing);
  void Join() { thread_.Join(); }

 private:
  uint64_t StoreBytes() const;
  bool HasShrunk() const;
  void TrackShrinking();
  StatusOr<LogIndex> Store() const;  // on the thread
  void Report(LogIndex stored, bool keeps_margin);
  void Finish(const Status& status);

  SharedContext* const context_;
  Appender* const appender_;
  bool running_ = false;
  Time retry_at_ = {};
  Duration pause_ = {};  // after the last attempt
  // The newest snapshot, and about how large the store was then.
  LogIndex measured_;
  uint64_t measured_bytes_ = 0;
  // The least size since HasShrunk(), and when that counts as final.
  uint64_t least_bytes_ = UINT64_MAX;
  Time settled_at_ = {};
  CallThread thread_;
};

}  // namespace strata::node
