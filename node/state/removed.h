#pragma once

#include <string>
#include <utility>

#include "base/status.h"

namespace strata::node {

// The status with which a removed member stops, or refuses to open. Nothing is
// wrong, and nothing is left to do.
inline Status MemberRemovedError() {
  return Status(Code::kFailedPrecondition,
                "the member has been permanently removed from the cluster",
                Reason::kMemberRemoved);
}
inline bool IsMemberRemoved(const Status& status) {
  return status.reason() == Reason::kMemberRemoved ||
         status.reason() == Reason::kMemberSuperseded;
}

// The same, for a member that a peer has left behind by forcing a new cluster.
inline Status SupersededError(std::string details) {
  return MemberRemovedError()
      .WithReason(Reason::kMemberSuperseded)
      .WithHint(std::move(details));
}
inline bool IsSuperseded(const Status& status) {
  return status.reason() == Reason::kMemberSuperseded;
}

// The status with which a member stops if its peers have another history, or
// know another process as this member. Its data is intact.
inline Status ForeignHistoryError(std::string details) {
  return Status(Code::kFailedPrecondition,
                "this member does not belong to the cluster at its peers' URLs",
                Reason::kForeignHistory)
      .WithHint(std::move(details));
}
inline bool IsForeignHistory(const Status& status) {
  return status.reason() == Reason::kForeignHistory;
}

}  // namespace strata::node
