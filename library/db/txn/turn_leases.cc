#include "library/db/txn/turn_leases.h"

#include <algorithm>
#include <new>
#include <utility>

namespace strata::api {
namespace {

constexpr std::chrono::seconds kTicketTtl(3);
constexpr Duration kTicketRenewal = std::chrono::seconds(1);
constexpr int kTicketRacesMax = 256;

}  // namespace

std::optional<LeaseStatus> FindTurnLease(const Db* db, LeaseId id) {
  StatusOr<LeaseStatus> lease = db->GetLease(id);
  if (!lease.ok() || lease->ttl_seconds > kTurnMax.count()) return std::nullopt;
  return *std::move(lease);
}

void RevokeTurnLease(Db* db, LeaseId id) try {
  db->RevokeLease(id).IgnoreError();
} catch (const std::bad_alloc&) {
  return;  // the lease expires
}

bool Ticket::Take(LeaseId base, int64_t count, Time now) {
  // A caller that may not list the leases takes the first free ticket.
  StatusOr<std::vector<LeaseId>> all = db_->ListLeases();
  earlier_ = all.ok() ? *std::move(all) : std::vector<LeaseId>();
  std::erase_if(earlier_,
                [&](LeaseId id) { return id <= base || id >= base + count; });
  std::ranges::sort(earlier_);
  renewed_ = now;
  LeaseId next = (earlier_.empty() ? base : earlier_.back()) + 1;
  for (const LeaseId end = std::min(next + kTicketRacesMax, base + count);
       next < end; ++next) {
    const Status granted = db_->GrantLease(kTicketTtl.count(), next).status();
    if (granted.ok()) id_ = next;
    if (granted.reason() != Reason::kLeaseExists) return granted.ok();
    earlier_.push_back(next);
  }
  return false;
}

bool Ticket::IsFirst(Time now) {
  if (id_ != LeaseId() && now - renewed_ >= kTicketRenewal) {
    renewed_ = now;
    if (!db_->KeepLeaseAlive(id_).ok()) id_ = LeaseId();
  }
  // Without its ticket, a later transaction may have taken a lower one, so it
  // can no longer tell who is ahead.
  if (id_ == LeaseId()) earlier_.clear();
  while (!earlier_.empty() && !FindTurnLease(db_, earlier_.back())) {
    earlier_.pop_back();
  }
  return earlier_.empty();
}

void Ticket::Release(Time now) {
  const LeaseId id = std::exchange(id_, LeaseId());
  if (id != LeaseId() && now < renewed_ + kTicketTtl) RevokeTurnLease(db_, id);
}

HeldLeases::Result HeldLeases::Hold(LeaseId id, int64_t ttl_seconds, Time now) {
  if (auto held = expiries_.extract(id); held && now < held.mapped()) {
    const StatusOr<int64_t> ttl = db_->KeepLeaseAlive(id);
    if (ttl.ok() && *ttl >= ttl_seconds) {
      expiries_[id] = now + std::chrono::seconds(*ttl);
      return Result::kRenewed;
    }
    if (ttl.ok()) RevokeTurnLease(db_, id);  // the attempts have become slower
  }
  const Status granted = db_->GrantLease(ttl_seconds, id).status();
  if (granted.reason() == Reason::kLeaseExists) return Result::kHeldByOther;
  if (!granted.ok()) return Result::kFailed;
  expiries_[id] = now + std::chrono::seconds(ttl_seconds);
  return Result::kGranted;
}

void HeldLeases::Release(LeaseId id, Time now) {
  const auto held = expiries_.extract(id);
  if (held && now < held.mapped()) RevokeTurnLease(db_, id);
}

}  // namespace strata::api
