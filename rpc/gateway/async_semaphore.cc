#include "rpc/gateway/async_semaphore.h"

#include <utility>

namespace strata::rpc {

AsyncSemaphore::Ticket AsyncSemaphore::Enter(std::function<bool()> enter) {
  {
    const MutexLock lock(&mutex_);
    if (taken_ == places_) {
      waiting_.emplace(++last_, std::move(enter));
      return last_;
    }
    ++taken_;
  }
  if (!enter()) Leave();
  return 0;
}

void AsyncSemaphore::Leave() {
  const MutexLock lock(&mutex_);
  if (waiting_.empty()) {
    --taken_;
    return;
  }
  auto first = waiting_.extract(waiting_.begin());
  loop_->Post([this, next = std::move(first.mapped())] {
    if (!next()) Leave();
  });
}

void AsyncSemaphore::GiveUp(Ticket ticket) {
  // Destroy the callback after unlocking.
  std::map<Ticket, std::function<bool()>>::node_type gone;
  const MutexLock lock(&mutex_);
  gone = waiting_.extract(ticket);
}

}  // namespace strata::rpc
