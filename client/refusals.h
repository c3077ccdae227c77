#ifndef STRATA_CLIENT_REFUSALS_H_
#define STRATA_CLIENT_REFUSALS_H_

#include <string>

#include "base/status.h"

// Classifies a member's errors. Most go by the message, because the code
// differs between releases and a canceled watch has none.
namespace strata::client {

inline bool Mentions(const Status& status, const char* text) {
  return status.message().find(text) != std::string::npos;
}

// The token is missing, expired or older than the last change of users. The
// request was not applied, and may succeed after a new login.
inline bool IsTokenRefusal(const Status& status) {
  return status.code() == Code::kUnauthenticated ||
         Mentions(status, "invalid auth token") ||
         Mentions(status, "user name is empty") ||
         Mentions(status, "revision of auth store is old");
}

// The request was not applied, and a voting member would serve it.
inline bool IsLearnerRefusal(const Status& status) {
  return Mentions(status, "rpc not supported for learner");
}

// The cluster was unreachable, too slow or without a leader.
inline bool IsOutage(const Status& status) {
  return status.code() == Code::kUnavailable ||
         status.code() == Code::kDeadlineExceeded;
}

}  // namespace strata::client

#endif  // STRATA_CLIENT_REFUSALS_H_
