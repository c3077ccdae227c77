#include "node/limits/callers/ledger.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "node/limits/callers/account.h"

namespace strata::node {
namespace {

// Idle callers are forgotten beyond this, so that new ones find space.
constexpr size_t kKeptCallers = CallerLedger::kMaxCallers / 2;

// Each term is 1 for a substantial use, so that a caller that only holds
// watchers or leases is listed too.
double Busyness(const CallerUsage& usage) {
  return usage.requests_per_second / 1e3 +
         usage.written_bytes_per_second / 1e6 +
         usage.sent_bytes_per_second / 1e7 + usage.seconds_per_second +
         static_cast<double>(usage.watchers + usage.leases) / 1e4;
}

bool IsBusier(const CallerUsage& a, const CallerUsage& b) {
  return std::tuple(Busyness(a), a.requests, std::string_view(b.caller)) >
         std::tuple(Busyness(b), b.requests, std::string_view(a.caller));
}

}  // namespace

void AddUsage(const CallerUsage& usage, CallerUsage* sum) {
  sum->requests += usage.requests;
  sum->received_bytes += usage.received_bytes;
  sum->written_bytes += usage.written_bytes;
  sum->sent_bytes += usage.sent_bytes;
  sum->time += usage.time;
  sum->refused += usage.refused;
  sum->over_limit += usage.over_limit;
  sum->delayed += usage.delayed;
  sum->requests_per_second += usage.requests_per_second;
  sum->written_bytes_per_second += usage.written_bytes_per_second;
  sum->sent_bytes_per_second += usage.sent_bytes_per_second;
  sum->seconds_per_second += usage.seconds_per_second;
  sum->watchers += usage.watchers;
  sum->leases += usage.leases;
}

CallerLedger::CallerLedger(const Loop* clock)
    : clock_(clock),
      others_(std::make_shared<CallerAccount>(std::string(kOtherCallers),
                                              clock->Now())) {}

CallerLimits CallerLedger::LimitsOf(std::string_view caller) const {
  auto found = limits_.find(caller);
  if (found == limits_.end()) found = limits_.find(kEveryCaller);
  return found == limits_.end() ? CallerLimits() : found->second;
}

void CallerLedger::SetLimits(LimitsByCaller limits) {
  const MutexLock lock(&mutex_);
  if (limits == limits_) return;
  limits_ = std::move(limits);
  const Time now = clock_->Now();
  for (const auto& [name, account] : accounts_) {
    account->SetLimits(LimitsOf(name), now);
  }
}

std::shared_ptr<CallerAccount> CallerLedger::AccountOf(
    std::string_view caller) {
  const MutexLock lock(&mutex_);
  const auto found = accounts_.find(caller);
  if (found != accounts_.end()) return found->second;
  if (accounts_.size() >= kMaxCallers && !limits_.contains(caller)) {
    return others_;
  }
  const Time now = clock_->Now();
  auto account = std::make_shared<CallerAccount>(std::string(caller), now);
  account->SetLimits(LimitsOf(caller), now);
  accounts_.emplace(account->name(), account);
  return account;
}

void CallerLedger::Tick() {
  const MutexLock lock(&mutex_);
  const Time now = clock_->Now();
  others_->Sample(now);
  for (auto at = accounts_.begin(); at != accounts_.end();) {
    const bool active = at->second->Sample(now);
    // Only AccountOf, under the mutex, shares an account that nobody holds.
    if (active || accounts_.size() <= kKeptCallers ||
        at->second.use_count() > 1) {
      ++at;
      continue;
    }
    CallerUsage last = at->second->Usage(now);
    last.sent_bytes_per_second = last.seconds_per_second = 0;
    AddUsage(last, &forgotten_);
    at = accounts_.erase(at);
  }
}

std::vector<CallerUsage> CallerLedger::Usage(size_t max_callers) const {
  const Time now = clock_->Now();
  CallerUsage others = others_->Usage(now);
  others.address.clear();
  std::vector<std::shared_ptr<CallerAccount>> accounts;
  {
    const MutexLock lock(&mutex_);
    AddUsage(forgotten_, &others);
    accounts.reserve(accounts_.size());
    for (const auto& [name, account] : accounts_) accounts.push_back(account);
  }
  std::vector<CallerUsage> all;
  all.reserve(accounts.size() + 1);
  for (const auto& account : accounts) all.push_back(account->Usage(now));
  std::ranges::sort(all, IsBusier);
  const bool has_others =
      all.size() > max_callers || others.requests > 0 || others.leases > 0;
  for (; all.size() > max_callers; all.pop_back()) {
    AddUsage(all.back(), &others);
  }
  if (has_others) all.push_back(std::move(others));
  return all;
}

std::optional<CallerUsage> CallerLedger::UsageOf(
    std::string_view caller) const {
  const MutexLock lock(&mutex_);
  const auto found = accounts_.find(caller);
  if (found == accounts_.end()) return std::nullopt;
  return found->second->Usage(clock_->Now());
}

void CallerLedger::LeaseGranted(LeaseId id,
                                std::shared_ptr<CallerAccount> owner) {
  const MutexLock lock(&leases_mutex_);
  const auto [at, added] = owners_.try_emplace(id);
  if (!added) return;
  at->second = std::move(owner);
  at->second->AddLeases(1);
}

void CallerLedger::LeaseEnded(LeaseId id) {
  const MutexLock lock(&leases_mutex_);
  const auto found = owners_.find(id);
  if (found == owners_.end()) return;
  found->second->AddLeases(-1);
  owners_.erase(found);
}

void CallerLedger::KeepLeases(const std::function<bool(LeaseId)>& exists) {
  const MutexLock lock(&leases_mutex_);
  std::erase_if(owners_, [&exists](const auto& lease) {
    if (exists(lease.first)) return false;
    lease.second->AddLeases(-1);
    return true;
  });
}

std::string CallerLedger::OwnerOf(LeaseId id) const {
  const MutexLock lock(&leases_mutex_);
  const auto found = owners_.find(id);
  return found == owners_.end() ? "" : found->second->name();
}

}  // namespace strata::node
