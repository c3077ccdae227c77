#include "raft/shell/waiting_reads.h"

#include <utility>

#include "base/etcd_errors.h"
#include "base/histogram.h"
#include "base/limits.h"

namespace strata::raft {

bool WaitingReads::full() const {
  return reads_.size() >= limits::kMaxPendingReads;
}

void WaitingReads::Refuse(const Done& done) {
  ++counters_->reads_refused;
  done(EtcdError(Reason::kTooManyRequests));
}

void WaitingReads::Add(ReadId id, Done done, Time deadline) {
  reads_[id] = {.done = std::move(done), .deadline = deadline};
}

void WaitingReads::Lost(ReadId id) {
  const auto at = reads_.find(id);
  if (at == reads_.end()) return;
  Bump(&counters_->reads_timed_out);
  Answer(at, EtcdError(Reason::kTimedOut));
}

void WaitingReads::AnswerUpTo(LogIndex applied) {
  while (!safe_.empty() && safe_.begin()->first <= applied) {
    const ReadId id = safe_.begin()->second;
    safe_.erase(safe_.begin());
    const auto at = reads_.find(id);
    if (at != reads_.end()) Answer(at, Status::Ok());
  }
}

void WaitingReads::Expire(Time now) {
  if (reads_.empty() || reads_.begin()->second.deadline > now) return;
  while (!reads_.empty() && reads_.begin()->second.deadline <= now) {
    Bump(&counters_->reads_timed_out);
    Answer(reads_.begin(), EtcdError(Reason::kTimedOut));
  }
  // Forget the confirmations of expired reads now, because the index that they
  // wait for may be applied much later, or never.
  std::erase_if(safe_, [this](const auto& safe) {
    return reads_.empty() || safe.second < reads_.begin()->first;
  });
}

void WaitingReads::GiveUpAll(const Status& why) {
  for (auto& [id, read] : std::exchange(reads_, {})) read.done(why);
}

// Erases the read first, because `done` may add other reads.
void WaitingReads::Answer(Reads::iterator read, const Status& status) {
  const Done done = std::move(read->second.done);
  reads_.erase(read);
  done(status);
}

}  // namespace strata::raft
