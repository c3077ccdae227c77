#include "library/db/txn/priority.h"

#include <algorithm>
#include <chrono>
#include <new>
#include <utility>

#include "library/db/txn/claims.h"

namespace strata::api {
namespace {

// A process that has found no claim does not look again for this long.
constexpr Duration kClaimCheckInterval = std::chrono::milliseconds(5);
// For more claims than this, it lists the leases.
constexpr size_t kClaimLookupsMax = 64;

Duration PollPauseAfter(Duration waited) {
  return std::clamp<Duration>(waited / 8, std::chrono::milliseconds(1),
                              std::chrono::milliseconds(20));
}

int64_t TtlFor(Duration patience) {
  return std::chrono::ceil<std::chrono::seconds>(patience).count();
}

// A claim on something that it also writes, so that all transactions in one
// queue conflict. Others need no order among themselves.
std::optional<LeaseId> ClaimToQueueFor(const Footprint& keys) {
  const auto written = ClaimsAgainst(keys.writes, /*with_prefixes=*/true);
  for (const LeaseId claim : ClaimsFor(keys.reads)) {
    if (std::ranges::binary_search(written, claim)) return claim;
  }
  return std::nullopt;
}

}  // namespace

bool Priority::IsWaived() const {
  return queue_->claims().keys_are_exact &&
         FindTurnLease(db_, kGlobalClaimWaiver).has_value();
}

std::optional<LeaseStatus> Priority::FindClaim(LeaseId id) const {
  std::optional<LeaseStatus> claim = FindTurnLease(db_, id);
  if (claim && id == kGlobalClaim && IsWaived()) return std::nullopt;
  return claim;
}

bool Priority::MayHaveClaims(Db* db, TurnQueue* queue, Time now) {
  KnownClaims& known = queue->claims();
  if (now < known.none_until.load()) return false;
  if (FindTurnLease(db, kClaimsFlag)) return true;
  known.none_until = now + kClaimCheckInterval;
  return false;
}

std::vector<LeaseId> Priority::PossibleClaims(const Footprint& keys, Time now) {
  if (!MayHaveClaims(db_, queue_, now)) return {};
  KnownClaims& known = queue_->claims();
  std::vector<LeaseId> claims = ClaimsAgainst(
      keys.writes, FindTurnLease(db_, kPrefixClaimsFlag).has_value());
  if (claims.size() > kClaimLookupsMax) {
    if (StatusOr<std::vector<LeaseId>> all = db_->ListLeases(); all.ok()) {
      std::erase_if(*all, [&](LeaseId id) {
        return !std::ranges::binary_search(claims, id);
      });
      claims = *std::move(all);
    }
  }
  claims.push_back(kGlobalClaim);
  std::erase_if(claims, [&known](LeaseId id) {
    const MutexLock lock(&known.mutex);
    return known.own.contains(id);
  });
  return claims;
}

Duration Priority::Yield(const Footprint& keys) {
  const Time now = queue_->Now();
  if (unchecked_.empty()) {
    unchecked_ = PossibleClaims(keys, now);
    yielding_since_ = now;
    yielding_until_.reset();
  }
  for (; !unchecked_.empty(); unchecked_.pop_back()) {
    if (const std::optional<LeaseStatus> claim = FindClaim(unchecked_.back())) {
      // etcd rounds the time down to whole seconds.
      yielding_until_ =
          yielding_until_.value_or(now + claim->left + std::chrono::seconds(1));
      if (now < *yielding_until_) return PollPauseAfter(now - yielding_since_);
    } else {
      yielding_until_.reset();
    }
  }
  return {};
}

// All holders share the flags, so none may shorten them.
void Priority::RaiseFlags(int64_t ttl_seconds) {
  const auto raise = [&](LeaseId id) {
    if (const std::optional<LeaseStatus> flag = FindTurnLease(db_, id)) {
      if (flag->ttl_seconds >= ttl_seconds && db_->KeepLeaseAlive(id).ok()) {
        return;
      }
      RevokeTurnLease(db_, id);
    }
    db_->GrantLease(ttl_seconds, id).status().IgnoreError();
  };
  if (std::ranges::any_of(claims_, IsPrefixClaim)) raise(kPrefixClaimsFlag);
  raise(kClaimsFlag);
}

// A flag that stays costs the commits a few reads, until it expires.
void Priority::LowerFlags() try {
  const StatusOr<std::vector<LeaseId>> all = db_->ListLeases();
  const auto needs_flags = [](LeaseId id) {
    return id == kGlobalClaim || IsClaimOrTicket(id);
  };
  if (!all.ok() || std::ranges::any_of(*all, needs_flags)) return;
  for (const LeaseId id : *all) {
    if (id == kClaimsFlag || id == kPrefixClaimsFlag) RevokeTurnLease(db_, id);
  }
} catch (const std::bad_alloc&) {
  return;
}

void Priority::Unclaim(LeaseId id, Time now) {
  leases_.Release(id, now);
  KnownClaims& known = queue_->claims();
  const MutexLock lock(&known.mutex);
  known.own.erase(known.own.find(id));
}

Duration Priority::Claim(const Footprint& keys, Duration patience) {
  const std::vector<LeaseId> wanted = ClaimsFor(keys.reads);
  std::erase_if(claims_, [&](LeaseId id) {
    if (std::ranges::binary_search(wanted, id)) return false;
    Unclaim(id, queue_->Now());
    return true;
  });
  claims_.reserve(wanted.size());
  Duration write_time{};
  for (const LeaseId id : wanted) {
    if (std::ranges::find(claims_, id) == claims_.end()) {
      KnownClaims& known = queue_->claims();
      const MutexLock lock(&known.mutex);
      known.own.insert(id);
      claims_.push_back(id);
    }
    // Another reader's claim protects this one too, while it lasts.
    const Time sent = queue_->Now();
    if (leases_.Hold(id, TtlFor(patience), sent) ==
        HeldLeases::Result::kFailed) {
      Release();
      return {};
    }
    write_time = std::max(write_time, queue_->Now() - sent);
  }
  RaiseFlags(TtlFor(patience));
  // A commit takes about as long as a grant.
  const Duration settle =
      kClaimCheckInterval + std::min(write_time, patience / 4);
  state_ = State::kSettling;
  since_ = queue_->Now() + settle;
  return settle;
}

bool Priority::Widen(int64_t ttl_seconds, Time now) {
  if (!leases_.Has(kGlobalClaim)) {
    // A waived claim already holds back the transactions that this one cannot
    // reach by its keys.
    if (IsWaived() || now - since_ >= kTurnMax) {
      global_ticket_.Release(now);
      return true;
    }
    if (!global_ticket_.IsFirst(now) || FindTurnLease(db_, kGlobalClaim)) {
      return false;
    }
  }
  // The waiver begins first and ends last, so that it covers the claim.
  if (queue_->claims().keys_are_exact) {
    leases_.Hold(kGlobalClaimWaiver, ttl_seconds, now);
  }
  const auto result = leases_.Hold(kGlobalClaim, ttl_seconds, now);
  if (!leases_.Has(kGlobalClaim)) {
    leases_.Release(kGlobalClaimWaiver, now);
  } else if (!queue_->claims().keys_are_exact) {
    // Inside this process, the TurnQueue protects the holder.
    queue_->claims().none_until = now + std::chrono::seconds(ttl_seconds);
  }
  return result != HeldLeases::Result::kHeldByOther;
}

Duration Priority::Acquire(const Footprint& keys, Duration patience) {
  const Time now = queue_->Now();
  switch (state_) {
    case State::kIdle:
      if (const std::optional<LeaseId> claim = ClaimToQueueFor(keys);
          claim && !ticket_.Take(*claim, kClaimTickets, now)) {
        return {};
      }
      state_ = State::kQueued;
      since_ = now;
      [[fallthrough]];
    case State::kQueued: {
      if (!ticket_.IsFirst(now)) return PollPauseAfter(now - since_);
      // A holder does not yield, since two would wait for each other.
      const Duration pause = Yield(keys);
      return pause > Duration() ? pause : Claim(keys, patience);
    }
    case State::kSettling:
      if (now < since_) return since_ - now;
      // A transaction that had not seen the claims may have lowered them.
      if (!FindTurnLease(db_, kClaimsFlag)) RaiseFlags(TtlFor(patience));
      state_ = State::kHeld;
      return {};
    case State::kHeld:
      if (!leases_.Has(kGlobalClaim)) {
        global_ticket_.Release(now);
        global_ticket_.Take(kGlobalClaim, kGlobalTickets, now);
      }
      state_ = State::kWidening;
      since_ = now;
      [[fallthrough]];
    case State::kWidening:
      return Widen(TtlFor(patience), now) ? Claim(keys, patience)
                                          : PollPauseAfter(now - since_);
  }
  return {};
}

void Priority::Release() {
  if (std::exchange(state_, State::kIdle) == State::kIdle) return;
  const Time now = queue_->Now();
  if (leases_.Has(kGlobalClaim)) queue_->claims().none_until = Time();
  leases_.Release(kGlobalClaim, now);
  leases_.Release(kGlobalClaimWaiver, now);
  for (const LeaseId id : claims_) Unclaim(id, now);
  claims_.clear();
  // The tickets go last, which lets the commits that have yielded pass first.
  global_ticket_.Release(now);
  ticket_.Release(now);
  LowerFlags();
}

}  // namespace strata::api
