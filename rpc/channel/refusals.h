#pragma once

#include "base/status.h"

// Classifies a member's errors. Most go by the reason, because the code
// differs between releases and a canceled watch has none.
namespace strata::client {

// The token is missing, expired or older than the last change of users. The
// request was not applied, and may succeed after a new login.
inline bool IsTokenRefusal(const Status& status) {
  return status.code() == Code::kUnauthenticated ||
         status.reason() == Reason::kInvalidAuthToken ||
         status.reason() == Reason::kUserEmpty ||
         status.reason() == Reason::kAuthOldRevision;
}

// The request was not applied, and a voting member would serve it.
inline bool IsLearnerRefusal(const Status& status) {
  return status.reason() == Reason::kNotSupportedForLearner;
}

// The cluster was unreachable, too slow or without a leader.
inline bool IsOutage(const Status& status) {
  return status.code() == Code::kUnavailable ||
         status.code() == Code::kDeadlineExceeded;
}

}  // namespace strata::client
