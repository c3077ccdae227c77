#include "raft/shell/leadership/leader_transfer.h"

#include <utility>

#include "base/check.h"
#include "base/etcd_errors.h"

namespace strata::raft {

void LeaderTransfer::Begin(MemberId to, Time deadline, Done done) {
  CHECK(!pending_) << "one transfer at a time";
  pending_ = {.to = to, .deadline = deadline, .done = std::move(done)};
}

void LeaderTransfer::Check(MemberId leader, Time now) {
  if (!pending_) return;
  if (leader == pending_->to) return Answer(Status::Ok());
  if (now >= pending_->deadline) Answer(EtcdError(Reason::kTimedOutTransfer));
}

void LeaderTransfer::GiveUp(const Status& why) {
  if (pending_) Answer(why);
}

// Clears the pending transfer before it calls `done`, because `done` may begin
// the next one.
void LeaderTransfer::Answer(const Status& status) {
  const Done done = std::move(pending_->done);
  pending_.reset();
  done(status);
}

}  // namespace strata::raft
