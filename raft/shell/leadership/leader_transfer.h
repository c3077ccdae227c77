#pragma once

#include <functional>
#include <optional>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::raft {

// Tracks a leadership transfer that a client requested, until it completes or
// times out. At most one is in progress. This class only waits: the caller asks
// raft for the transfer.
//
// Used by Replica, on the node's loop only.
class LeaderTransfer {
 public:
  using Done = std::function<void(const Status&)>;

  bool pending() const { return pending_.has_value(); }
  // `done` is called once, by Check or GiveUp. REQUIRES: !pending()
  void Begin(MemberId to, Time deadline, Done done);
  // Calls `done` if `leader` is the requested member, or if the deadline has
  // passed.
  void Check(MemberId leader, Time now);
  void GiveUp(const Status& why);

 private:
  struct Pending {
    MemberId to;
    Time deadline{};
    Done done;
  };

  void Answer(const Status& status);

  std::optional<Pending> pending_;
};

}  // namespace strata::raft
