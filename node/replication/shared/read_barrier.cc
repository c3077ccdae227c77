#include "node/replication/shared/read_barrier.h"

#include <cstdint>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/limits.h"
#include "node/common/errors.h"

namespace strata::node {

void ReadBarrier::Add(const Done& done) {
  const bool fits = ++pending_ <= limits::kMaxPendingReads;
  if (fits && context_->Submit([this, done] {
        next_.push_back({.done = done, .deadline = context_->Deadline()});
        if (context_->stuck()) return Fail(context_->trouble);
        Ask();
      })) {
    return;
  }
  --pending_;
  done(fits ? errors::Stopped() : errors::TooManyRequests());
}

void ReadBarrier::Ask() {
  if (next_.empty() || thread_.busy()) return;
  asked_.swap(next_);
  thread_.Run(
      [log = &context_->log] { return log->LastIndex(); },
      [this, read = context_->state.index(),
       applied = LogIndex(context_->applied)](const StatusOr<uint64_t>& last) {
        Confirm(read, applied, last);
        Ask();
      });
}

void ReadBarrier::Confirm(LogIndex read_before, LogIndex applied_before,
                          const StatusOr<uint64_t>& last) {
  Status status = last.status();
  if (last.ok() && LogIndex(*last) < applied_before) {
    status = WrongLogError(
        Format("the log ends at entry {}, and the directory has entry {}",
               *last, applied_before));
    context_->SetTrouble(status);
  } else if (last.ok() && LogIndex(*last) < read_before) {
    status = RewindingError();
    if (context_->trouble.ok()) context_->SetTrouble(status);
  } else if (status.code() == Code::kDataLoss && !context_->stuck() &&
             (read_before > applied_before || !context_->trouble.ok())) {
    status = UnavailableError(status.message());  // the follower decides
  }
  if (!status.ok()) {
    context_->Report("cannot confirm a read with the replication log", status);
  }
  while (!status.ok() && !asked_.empty()) AnswerFirst(&asked_, status);
  for (Read& read : std::exchange(asked_, {})) {
    read.index = LogIndex(*last);
    confirmed_.push_back(std::move(read));
  }
  Answer();
  if (is_behind()) context_->on_grown(nullptr);
}

void ReadBarrier::Answer() {
  while (context_->trouble.ok() && !confirmed_.empty() &&
         confirmed_.front().index <= context_->state.index()) {
    AnswerFirst(&confirmed_, Status::Ok());
  }
}

void ReadBarrier::Fail(const Status& why, Time time) {
  for (Reads* const reads : {&confirmed_, &asked_, &next_}) {
    while (!reads->empty() && reads->front().deadline <= time) {
      AnswerFirst(reads, why);
    }
  }
}

void ReadBarrier::AnswerFirst(Reads* reads, const Status& status) {
  const Done done = std::move(reads->front().done);
  reads->pop_front();
  --pending_;
  done(status);
}

}  // namespace strata::node
