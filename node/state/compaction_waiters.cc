#include "node/state/compaction_waiters.h"

#include <algorithm>
#include <utility>

namespace strata::node {

void CompactionWaiters::Wait(Revision revision, Done done) {
  Status outcome;
  {
    const MutexLock lock(&mutex_);
    if (finished_ < revision) outcome = given_up_;
    if (finished_ < revision && outcome.ok()) {
      waiting_.emplace(revision, std::move(done));
      return;
    }
  }
  done(outcome);
}

void CompactionWaiters::Finished(Revision revision) {
  std::multimap<Revision, Done> ready;
  {
    const MutexLock lock(&mutex_);
    finished_ = std::max(finished_, revision);
    while (!waiting_.empty() && waiting_.begin()->first <= finished_) {
      ready.insert(waiting_.extract(waiting_.begin()));
    }
  }
  for (auto& [at, done] : ready) done(Status::Ok());
}

void CompactionWaiters::GiveUp(const Status& why) {
  std::multimap<Revision, Done> left;
  {
    const MutexLock lock(&mutex_);
    given_up_ = why;
    left.swap(waiting_);
  }
  for (auto& [at, done] : left) done(why);
}

}  // namespace strata::node
