#include <algorithm>
#include <utility>

#include "server/state/lessor.h"

// Checkpoints, which record the remaining time of long leases in the log.
namespace strata::server {
namespace {

// The most leases in one checkpoint entry, as in etcd.
constexpr size_t kCheckpointLeases = 1000;
// Delay before a failed checkpoint is retried.
constexpr Duration kCheckpointRetry = std::chrono::seconds(1);

}  // namespace

// Schedules a checkpoint, unless the lease expires within `after`.
void Lessor::SetCheckpoint(Lease* lease, Duration after) {
  if (checkpoint_ == nullptr) return;
  ClearCheckpoint(lease);
  const Time at = loop_->Now() + after;
  if (lease->ended || lease->due <= at) return;
  lease->checkpoint_at = at;
  checkpoints_.emplace(at, lease->id);
}

void Lessor::ClearCheckpoint(Lease* lease) {
  if (lease->checkpoint_at == Time()) return;
  checkpoints_.erase({lease->checkpoint_at, lease->id});
  lease->checkpoint_at = Time();
}

void Lessor::Checkpointed(LeaseId id, int64_t remaining_seconds) {
  const MutexLock lock(&mutex_);
  const auto at = leases_.find(id);
  if (at == leases_.end()) return;
  at->second.checkpointed = remaining_seconds > 0 || at->second.checkpointing;
  SetCheckpoint(&at->second, kCheckpointInterval);
  ScheduleWork();
}

void Lessor::Clear(LeaseId id, std::function<void(StatusOr<int64_t>)> reply) {
  checkpoint_({{id, 0}},
              [this, id, reply = std::move(reply)](const Status& recorded) {
                if (!recorded.ok()) return reply(recorded);
                Renew(id, /*cleared=*/true, reply);
              });
}

Lessor::LeftOf Lessor::TakeDueCheckpoints() {
  LeftOf due;
  const Time now = loop_->Now();
  while (due.size() < kCheckpointLeases && !checkpoints_.empty() &&
         checkpoints_.begin()->first <= now) {
    Lease& lease = leases_.at(checkpoints_.begin()->second);
    ClearCheckpoint(&lease);
    if (lease.ended || lease.due <= now) continue;
    const int64_t left =
        std::chrono::ceil<std::chrono::seconds>(lease.due - now).count();
    if (left < lease.ttl_seconds) {
      due.emplace_back(lease.id, left);
      // The mark is set before the entry is applied: a renewal that comes
      // meanwhile must be behind that entry in the log.
      lease.checkpointed = lease.checkpointing = true;
    } else {
      SetCheckpoint(&lease, kCheckpointInterval);
    }
  }
  return due;
}

void Lessor::StartCheckpoint() {
  LeftOf due;
  {
    const MutexLock lock(&mutex_);
    if (checkpointing_) return;
    due = TakeDueCheckpoints();
    if (due.empty()) return;
    checkpointing_ = true;
  }
  checkpoint_(
      due, [this, due](const Status& status) { EndCheckpoint(due, status); });
}

// Leases whose checkpoint the log has not taken are tried again. The others got
// the time of their next one when the entry was applied.
void Lessor::EndCheckpoint(const LeftOf& leases, const Status& status) {
  const MutexLock lock(&mutex_);
  checkpointing_ = false;
  for (const auto& [id, left] : leases) {
    const auto at = leases_.find(id);
    if (at == leases_.end()) continue;
    at->second.checkpointing = false;
    if (status.ok() || at->second.checkpoint_at != Time()) continue;
    SetCheckpoint(&at->second, kCheckpointRetry);
  }
  ScheduleWork();
}

}  // namespace strata::server
