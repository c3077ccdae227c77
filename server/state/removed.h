#ifndef STRATA_SERVER_STATE_REMOVED_H_
#define STRATA_SERVER_STATE_REMOVED_H_

#include "base/status.h"

namespace strata::server {

// The status with which a removed member stops, or refuses to open. Nothing is
// wrong, and nothing is left to do.
inline Status MemberRemovedError() {
  return FailedPreconditionError(
      "the member has been permanently removed from the cluster");
}
inline bool IsMemberRemoved(const Status& status) {
  return status == MemberRemovedError();
}

}  // namespace strata::server

#endif  // STRATA_SERVER_STATE_REMOVED_H_
