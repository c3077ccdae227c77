#pragma once

#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"

namespace strata {

// Checks a lock's guarantees: mutual exclusion, and a higher revision for each
// new holder. Thread-safe.
class Exclusion {
 public:
  void Enter(Revision revision) {
    MutexLock lock(&mutex_);
    if (inside_++ > 0) problems_.push_back("two are inside");
    if (revision <= last_) problems_.push_back("an old revision");
    last_ = revision;
    ++entries_;
  }
  void Leave() {
    MutexLock lock(&mutex_);
    --inside_;
  }
  int entries() const {
    MutexLock lock(&mutex_);
    return entries_;
  }
  std::vector<std::string> problems() const {
    MutexLock lock(&mutex_);
    return problems_;
  }

 private:
  mutable Mutex mutex_;
  int inside_ GUARDED_BY(mutex_) = 0;
  int entries_ GUARDED_BY(mutex_) = 0;
  Revision last_ GUARDED_BY(mutex_);
  std::vector<std::string> problems_ GUARDED_BY(mutex_);
};

}  // namespace strata
