#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"

namespace strata::proxy {

// Maps tokens to the users who logged in through this proxy, so that one user's
// clients can share watchers. Does not validate tokens. Thread-safe.
class Callers {
 public:
  // Records that a member has issued `token` to `user`.
  void LoggedIn(const std::string& user, const std::string& token);

  // Equal for all known tokens of a user. An unknown token is its own identity.
  std::string IdentityOf(std::string_view token) const;

 private:
  mutable Mutex mutex_;
  std::unordered_map<std::string, std::string> users_ GUARDED_BY(mutex_);
  std::deque<std::string> tokens_ GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace strata::proxy
