#include "server/replication/shared/shared_leases.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "proto/raft_internal.pb.h"

namespace strata::server {
namespace {

// A longer wait for the log is an interruption. A client that renews after a
// third of the shortest TTL survives a shorter one.
constexpr Duration kLongestSilence = std::chrono::seconds(1);
// Added at a restart, for clients that reconnect later than the leader.
constexpr Duration kRestartExtension = std::chrono::seconds(1);
constexpr Duration kProbeAhead = std::chrono::seconds(1);
constexpr Duration kProbeInterval = std::chrono::milliseconds(300);

}  // namespace

LeaseId SharedLeases::NewLeaseId() {
  const MutexLock lock(&mutex_);
  return LeaseId(static_cast<int64_t>(random_.Between(1, INT64_MAX)));
}

void SharedLeases::RenewLease(LeaseId id,
                              std::function<void(StatusOr<int64_t>)> reply) {
  appender_->Add({.kind = Envelope::Kind::kRenew, .lease = id},
                 [this, id, reply = std::move(reply)](const Status& applied) {
                   if (!applied.ok()) return reply(applied);
                   const auto lease = context_->deps.store->leases().Find(id);
                   if (!lease) return reply(errors::LeaseNotFound());
                   ++renewed_;
                   reply(lease->ttl_seconds);
                 });
}

// A lease ends only through the log, however long it is overdue here.
StatusOr<Duration> SharedLeases::LeaseTimeLeft(LeaseId id) const {
  const MutexLock lock(&mutex_);
  const auto due = due_.find(id);
  if (due == due_.end()) return errors::LeaseNotFound();
  return std::max(due->second - context_->loop->Now(), Duration::zero());
}

std::vector<LeaseId> SharedLeases::Leases() const {
  const MutexLock lock(&mutex_);
  std::vector<LeaseId> ids;
  ids.reserve(by_due_.size());
  for (const auto& [due, id] : by_due_) ids.push_back(id);
  return ids;
}

void SharedLeases::Forget(LeaseId id) {
  const auto old = due_.extract(id);
  if (!old.empty()) by_due_.erase({old.mapped(), id});
}

void SharedLeases::SetDue(LeaseId id, int64_t ttl_seconds, Duration extra) {
  Forget(id);
  const Time from = context_->loop->Now() + extra;
  const int64_t most = (Time::max() - from) / std::chrono::seconds(1);
  const Time due = from + std::chrono::seconds(std::min(ttl_seconds, most));
  due_.emplace(id, due);
  by_due_.emplace(due, id);
}

void SharedLeases::RestartClocks() {
  const auto leases = context_->deps.store->leases().List();
  const MutexLock lock(&mutex_);
  due_.clear();
  by_due_.clear();
  for (const engine::LeaseRecord& lease : leases) {
    SetDue(lease.id, lease.ttl_seconds, kRestartExtension);
  }
}

void SharedLeases::Applied(const Envelope& header) {
  if (header.kind == Envelope::Kind::kRestartLeases) return RestartClocks();
  if (header.lease == LeaseId()) return;
  const auto lease = context_->deps.store->leases().Find(header.lease);
  if (header.kind == Envelope::Kind::kExpire &&
      header.writer == appender_->writer()) {
    ++expired_;
  }
  const MutexLock lock(&mutex_);
  if (!lease) return Forget(header.lease);
  if (header.kind == Envelope::Kind::kRenew || !due_.contains(lease->id)) {
    SetDue(lease->id, lease->ttl_seconds, Duration::zero());
  }
}

void SharedLeases::Polled(const StatusOr<bool>& leader) {
  if (!leader.ok()) {
    context_->Report(
        "cannot take part in the choice of a leader; without one, no lease "
        "expires and the replication log is not trimmed",
        leader.status());
  }
  if (!InContact()) ++context_->interruptions;
  polled_at_ = context_->loop->Now();
  const bool leading = leader.ok() && *leader;
  if (context_->leading.exchange(leading) == leading) return;
  context_->logger->Info(leading ? "this instance leads the replication log"
                                 : "this instance no longer leads");
}

bool SharedLeases::InContact() const {
  return context_->leading && context_->trouble.ok() &&
         context_->loop->Now() - polled_at_ <= kLongestSilence;
}

void SharedLeases::Tick() {
  if (in_flight_ > 0 || !InContact()) return;
  MutexLock lock(&mutex_);
  if (by_due_.empty()) {
    made_up_for_ = context_->interruptions;
    return;
  }
  const Time due = by_due_.begin()->first;
  lock.Unlock();
  if (made_up_for_ != context_->interruptions) return Restart();
  const Time now = context_->loop->Now();
  if (due <= now || (due <= now + kProbeAhead && next_probe_ <= now)) Probe();
}

void SharedLeases::Restart() {
  ++in_flight_;
  appender_->Add({.kind = Envelope::Kind::kRestartLeases},
                 [this, count = context_->interruptions](const Status& status) {
                   --in_flight_;
                   if (status.ok()) made_up_for_ = count;
                 });
}

// Once the probe is applied, so is every renewal from before it was sent.
void SharedLeases::Probe() {
  const Time sent = context_->loop->Now();
  next_probe_ = sent + kProbeInterval;
  ++in_flight_;
  appender_->Add(
      {.kind = Envelope::Kind::kProbe}, [this, sent](const Status& status) {
        --in_flight_;
        if (!status.ok() || context_->loop->Now() - sent > kLongestSilence) {
          ++context_->interruptions;
        }
        if (InContact() && made_up_for_ == context_->interruptions) {
          ExpireDueAt(sent);
        }
      });
}

void SharedLeases::ExpireDueAt(Time time) {
  std::vector<LeaseId> expired;
  {
    const MutexLock lock(&mutex_);
    for (const auto& [due, id] : by_due_) {
      if (due > time || std::ssize(expired) == limits::kMaxPendingRevokes)
        break;
      expired.push_back(id);
    }
  }
  in_flight_ += expired.size();
  for (const LeaseId id : expired) {
    const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
    request->mutable_lease_revoke()->set_id(id.value());
    context_->deps.name_root(request.get());
    auto proposal = std::make_unique<Proposal>();
    proposal->request = request.get();
    proposal->bytes = request->ByteSizeLong();
    proposal->proposed = context_->loop->Now();
    // The reply holds the request, which must live until then. No probe is sent
    // during the wait, so the expiry must notice a stalled log itself.
    proposal->reply = [this, request, sent = proposal->proposed](
                          const StatusOr<ApplyResult>&) {
      --in_flight_;
      if (context_->loop->Now() - sent > kLongestSilence) {
        ++context_->interruptions;
      }
    };
    appender_->Add({.kind = Envelope::Kind::kExpire,
                    .lease = id,
                    .basis = context_->state.index()},
                   std::move(proposal));
  }
}

}  // namespace strata::server
