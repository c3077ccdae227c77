#include "extras/proxy/cluster/callers.h"

#include "base/format.h"
#include "base/limits.h"

namespace strata::proxy {

void Callers::LoggedIn(const std::string& user, const std::string& token) {
  const MutexLock lock(&mutex_);
  if (!users_.insert_or_assign(token, user).second) return;
  tokens_.push_back(token);
  if (tokens_.size() <= limits::kProxyTokens) return;
  users_.erase(tokens_.front());
  tokens_.pop_front();
}

std::string Callers::IdentityOf(std::string_view token) const {
  if (token.empty()) return "nobody";
  const MutexLock lock(&mutex_);
  const auto found = users_.find(std::string(token));
  return found == users_.end() ? Format("token {}", token)
                               : Format("user {}", found->second);
}

}  // namespace strata::proxy
