#include "library/member/db_slot.h"

#include <utility>

#include "library/embedded/call_gate.h"

namespace strata::server {

StatusOr<std::shared_ptr<ClusterDb>> DbSlot::Get() const {
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(stopped_);
  if (db_ != nullptr && !db_->closed()) return db_;
  return UnavailableError(
      "the member is waiting for the other members before it opens its "
      "directory");
}

std::shared_ptr<ClusterDb> DbSlot::Last() const {
  const MutexLock lock(&mutex_);
  return db_;
}

Status DbSlot::Set(std::shared_ptr<ClusterDb> db) {
  const MutexLock lock(&mutex_);
  db_.swap(db);
  return stopped_;
}

bool DbSlot::Stop(const Status& why) {
  MutexLock lock(&mutex_);
  if (!stopped_.ok()) return false;
  stopped_ = why;
  changed_.NotifyAll();
  const std::shared_ptr<ClusterDb> db = db_;
  lock.Unlock();
  if (db != nullptr) db->Fail(why);
  return true;
}

void DbSlot::Close() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  Stop(embed::StoreClosedError());
  const MutexLock lock(&mutex_);
  stopped_ = embed::StoreClosedError();
}

Status DbSlot::stopped() const {
  const MutexLock lock(&mutex_);
  return stopped_;
}

bool DbSlot::closed() const {
  const MutexLock lock(&mutex_);
  return closed_;
}

bool DbSlot::Sleep(Duration duration) const {
  const MutexLock lock(&mutex_);
  while (stopped_.ok() && changed_.WaitFor(&mutex_, duration)) {
  }
  return !stopped_.ok();
}

}  // namespace strata::server
