#ifndef STRATA_PROXY_CLUSTER_CALLERS_H_
#define STRATA_PROXY_CLUSTER_CALLERS_H_

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"

namespace strata::proxy {

// Which user a token is of, as far as the user has logged in through here: so
// clients of one user share watchers. Says nothing of whether the token is
// still good. Thread-safe.
class Callers {
 public:
  // A member has given the user this token.
  void LoggedIn(const std::string& user, const std::string& token);

  // The same for all tokens of a user; for another token, itself.
  std::string IdentityOf(std::string_view token) const;

 private:
  mutable Mutex mutex_;
  std::unordered_map<std::string, std::string> users_ GUARDED_BY(mutex_);
  std::deque<std::string> tokens_ GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_CALLERS_H_
