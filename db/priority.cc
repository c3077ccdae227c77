#include "db/priority.h"

#include <algorithm>
#include <chrono>
#include <new>
#include <utility>

namespace strata::api {
namespace {

// A process looks for the priority lease at most this often.
constexpr Duration kPriorityCheckInterval = std::chrono::milliseconds(5);
// A lease with a longer TTL is not a transaction's.
constexpr std::chrono::seconds kYieldMax(60);
constexpr int64_t kTicketSeconds = 3;
constexpr Duration kTicketRenewal = std::chrono::seconds(1);
constexpr int kTicketRacesMax = 256;

bool IsOfTransaction(const StatusOr<LeaseStatus>& lease) {
  return lease.ok() && lease->ttl_seconds <= kYieldMax.count();
}

Duration PollPauseAfter(Duration waited) {
  return std::clamp<Duration>(waited / 8, std::chrono::milliseconds(1),
                              std::chrono::milliseconds(20));
}

}  // namespace

Duration Priority::Yield() {
  const Time now = queue_->Now();
  if (now >= queue_->unopposed_until().load()) {
    const StatusOr<LeaseStatus> lease = db_->GetLease(kPriorityLease);
    if (!IsOfTransaction(lease)) {
      queue_->unopposed_until() = now + kPriorityCheckInterval;
    } else {
      if (!yielding_since_.has_value()) {
        yielding_since_ = now;
        // etcd rounds the time down to whole seconds.
        yielding_until_ = now + lease->left + std::chrono::seconds(1);
      }
      if (now < yielding_until_) return PollPauseAfter(now - *yielding_since_);
    }
  }
  yielding_since_.reset();
  return {};
}

bool Priority::TakeTicket() {
  StatusOr<std::vector<LeaseId>> leases = db_->ListLeases();
  // A caller that may not list the leases takes the first free ticket.
  earlier_ = leases.ok() ? *std::move(leases) : std::vector<LeaseId>();
  std::erase_if(earlier_, [](LeaseId id) {
    return id <= kPriorityLease || id >= kPriorityLease + kTicketsMax;
  });
  std::ranges::sort(earlier_);
  LeaseId next = (earlier_.empty() ? kPriorityLease : earlier_.back()) + 1;
  for (int race = 0; race < kTicketRacesMax; ++race, ++next) {
    ticket_renewed_ = queue_->Now();
    const Status granted = db_->GrantLease(kTicketSeconds, next).status();
    if (granted.ok()) ticket_ = next;
    if (granted.reason() != Reason::kLeaseExists) return granted.ok();
    earlier_.push_back(next);
  }
  return false;
}

bool Priority::IsFirst(Time now) {
  if (ticket_ != LeaseId() && now - ticket_renewed_ >= kTicketRenewal) {
    ticket_renewed_ = now;
    if (!db_->KeepLeaseAlive(ticket_).ok()) ticket_ = LeaseId();
  }
  // Without its ticket, a later transaction may have taken a lower one, so it
  // can no longer tell who is ahead.
  if (ticket_ == LeaseId()) earlier_.clear();
  const auto exists = [this](LeaseId id) {
    return IsOfTransaction(db_->GetLease(id));
  };
  while (!earlier_.empty() && !exists(earlier_.back())) earlier_.pop_back();
  return earlier_.empty() && !exists(kPriorityLease);
}

// Inside this process the TurnQueue protects the holder, and knows its keys.
void Priority::HoldUntil(Time end) {
  expires_ = end;
  queue_->unopposed_until() = end;
}

Duration Priority::Grant(Duration patience) {
  const auto ttl = std::chrono::ceil<std::chrono::seconds>(patience);
  const Time sent = queue_->Now();
  const Status granted = db_->GrantLease(ttl.count(), kPriorityLease).status();
  const Time now = queue_->Now();
  if (granted.reason() == Reason::kLeaseExists && now - since_ < kYieldMax) {
    return PollPauseAfter(now - since_);
  }
  if (!granted.ok()) {
    Release();
    return {};
  }
  state_ = State::kSettling;
  HoldUntil(sent + ttl);
  // A commit takes about as long as the grant did.
  const Duration settle =
      kPriorityCheckInterval + std::min<Duration>(now - sent, patience / 4);
  since_ = now + settle;
  return settle;
}

Duration Priority::Acquire(Duration patience) {
  const Time now = queue_->Now();
  switch (state_) {
    case State::kIdle:
      if (!TakeTicket()) return {};
      state_ = State::kQueued;
      since_ = now;
      [[fallthrough]];
    case State::kQueued:
      return IsFirst(now) ? Grant(patience) : PollPauseAfter(now - since_);
    case State::kSettling:
      if (now < since_) return since_ - now;
      state_ = State::kHeld;
      break;
    case State::kHeld:
      // Once it has expired, the lease may be another transaction's.
      if (now < expires_) {
        const StatusOr<int64_t> ttl = db_->KeepLeaseAlive(kPriorityLease);
        if (ttl.ok()) HoldUntil(now + std::chrono::seconds(*ttl));
      } else {
        Release();
      }
  }
  return {};
}

void Priority::Revoke(LeaseId lease) try {
  db_->RevokeLease(lease).IgnoreError();
} catch (const std::bad_alloc&) {
  return;  // the lease expires
}

void Priority::Release() {
  const State state = std::exchange(state_, State::kIdle);
  if (state == State::kIdle) return;
  if (state != State::kQueued) {
    queue_->unopposed_until() = Time();
    if (queue_->Now() < expires_) Revoke(kPriorityLease);
  }
  // The ticket goes last, which lets the commits that have yielded pass first.
  if (ticket_ != LeaseId()) Revoke(std::exchange(ticket_, LeaseId()));
}

}  // namespace strata::api
