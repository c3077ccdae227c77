#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace strata::rpc::peer {

// A member's URLs. One is used until it fails, then the next. Thread-safe.
class Urls {
 public:
  explicit Urls(std::vector<std::string> urls) : urls_(std::move(urls)) {}

  std::string Pick() const {
    const MutexLock lock(&mutex_);
    return urls_.empty() ? "" : urls_[next_ % urls_.size()];
  }
  void Failed(const std::string& url) {
    const MutexLock lock(&mutex_);
    if (!urls_.empty() && urls_[next_ % urls_.size()] == url) ++next_;
  }
  std::vector<std::string> All() const {
    const MutexLock lock(&mutex_);
    return urls_;
  }

 private:
  mutable Mutex mutex_;
  const std::vector<std::string> urls_;
  size_t next_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::rpc::peer
