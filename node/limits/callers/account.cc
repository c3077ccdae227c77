#include "node/limits/callers/account.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace strata::node {
namespace {

double InSeconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

bool HasReached(int64_t count, uint64_t limit) {
  return limit > 0 && count > 0 && static_cast<uint64_t>(count) >= limit;
}

}  // namespace

CallerAccount::CallerAccount(std::string name, Time now)
    : name_(std::move(name)) {
  samples_.fill({.at = now});
}

Verdict CallerAccount::Begin(const Charge& charge, Time now) {
  requests_.fetch_add(1, kRelaxed);
  received_bytes_.fetch_add(charge.bytes, kRelaxed);
  if (IsTooHeavy(charge)) {
    const MutexLock lock(&mutex_);
    return Exceed(kOverload, /*refuse=*/true, now);
  }
  if (charge.exempt || !limited_.load(kRelaxed)) {
    Hold(charge);
    return {};
  }
  const MutexLock lock(&mutex_);
  const Verdict verdict = waiting_ > 0 && !charge.adds_watcher
                              ? Verdict{.delay = Duration::zero()}
                              : Decide(charge, /*may_delay=*/true, now);
  if (verdict.delay) ++waiting_;
  return verdict;
}

Verdict CallerAccount::Retry(const Charge& charge, bool last, Time now) {
  const MutexLock lock(&mutex_);
  Verdict verdict = Decide(charge, /*may_delay=*/!last, now);
  if (verdict.delay) return verdict;
  --waiting_;
  if (!verdict.exceeds.empty()) return verdict;
  ++delayed_;
  verdict.warn = now >= next_delay_warning_;
  if (verdict.warn) next_delay_warning_ = now + std::chrono::minutes(1);
  return verdict;
}

void CallerAccount::Withdraw() {
  const MutexLock lock(&mutex_);
  --waiting_;
}

void CallerAccount::AddRead(const Charge& charge, uint64_t bytes, Time now) {
  if (charge.exempt || !limited_.load(kRelaxed)) return;
  const MutexLock lock(&mutex_);
  rates_.SpendResponse(charge.lane, bytes, now);
}

bool CallerAccount::IsTooHeavy(const Charge& charge) const {
  if (charge.weight == 0) return false;
  if (charge.vital && vital_calls_.load(kRelaxed) < kVitalCalls) return false;
  const uint64_t before = received_before_.load();
  return weights_[static_cast<size_t>(charge.queue)].load(kRelaxed) >=
             charge.max_weight ||
         received_bytes_.load() - before > charge.max_recent_bytes;
}

Verdict CallerAccount::Decide(const Charge& charge, bool may_delay, Time now) {
  std::string_view exceeds;
  if (charge.adds_watcher) {
    if (HasReached(watchers_, limits_.watchers)) exceeds = "watchers";
  } else if (charge.grants_lease &&
             HasReached(leases_ + grants_, limits_.leases)) {
    exceeds = "leases";
  } else if (!charge.exempt) {
    const CallerRates::Shortfall shortfall =
        rates_.Spend(charge.lane, charge.bytes, lists_, now);
    exceeds = shortfall.rate;
    if (!exceeds.empty() && may_delay && !limits_.report_only) {
      return {.delay = shortfall.wait};
    }
  }
  const Verdict verdict =
      exceeds.empty() ? Verdict() : Exceed(exceeds, !limits_.report_only, now);
  if (!verdict.refused) Hold(charge);
  return verdict;
}

Verdict CallerAccount::Exceed(std::string_view what, bool refuse, Time now) {
  ++(refuse ? refused_ : over_limit_);
  Verdict verdict = {.exceeds = what, .refused = refuse};
  if (now >= audited_until_) {
    audited_until_ = now + std::chrono::seconds(1);
    audited_ = 0;
  }
  verdict.audit = ++audited_ <= kAuditedPerSecond;
  if (verdict.audit) {
    verdict.suppressed = std::exchange(suppressed_, 0);
  } else {
    ++suppressed_;
  }
  verdict.warn = now >= next_warning_;
  if (verdict.warn) next_warning_ = now + std::chrono::minutes(1);
  return verdict;
}

void CallerAccount::Hold(const Charge& charge) {
  if (charge.lane == Lane::kWrite)
    written_bytes_.fetch_add(charge.bytes, kRelaxed);
  if (charge.adds_watcher) AddWatchers(1);
  if (charge.weight == 0) return;
  weights_[static_cast<size_t>(charge.queue)].fetch_add(charge.weight,
                                                        kRelaxed);
  if (charge.vital) vital_calls_.fetch_add(1, kRelaxed);
  if (charge.grants_lease) grants_.fetch_add(1, kRelaxed);
  if (charge.lane == Lane::kList) lists_.fetch_add(1, kRelaxed);
}

void CallerAccount::End(const Charge& charge, Duration took) {
  nanoseconds_.fetch_add(took.count(), kRelaxed);
  if (charge.weight == 0) return;
  weights_[static_cast<size_t>(charge.queue)].fetch_sub(charge.weight,
                                                        kRelaxed);
  if (charge.vital) vital_calls_.fetch_sub(1, kRelaxed);
  if (charge.grants_lease) grants_.fetch_sub(1, kRelaxed);
  if (charge.lane == Lane::kList) lists_.fetch_sub(1, kRelaxed);
}

void CallerAccount::SetAddress(std::string_view host) {
  const MutexLock lock(&mutex_);
  address_ = host;
}

void CallerAccount::SetLimits(const CallerLimits& limits, Time now) {
  const MutexLock lock(&mutex_);
  if (limits == limits_) return;
  rates_.SetLimits(limits, now);
  next_warning_ = next_delay_warning_ = Time::min();
  limits_ = limits;
  limited_ = limits != CallerLimits();
}

CallerAccount::Totals CallerAccount::ReadTotals(Time now) const {
  return {.at = now,
          .requests = requests_,
          .received_bytes = received_bytes_,
          .written_bytes = written_bytes_,
          .sent_bytes = sent_bytes_,
          .nanoseconds = nanoseconds_};
}

bool CallerAccount::Sample(Time now) {
  const MutexLock lock(&mutex_);
  const Totals totals = ReadTotals(now);
  const bool active = totals.requests != samples_[oldest_].requests;
  samples_[oldest_] = totals;
  oldest_ = (oldest_ + 1) % kSamples;
  received_before_ = samples_[oldest_].received_bytes;
  // A caller that is forgotten would lose its debt.
  return active || rates_.HasDebt(now);
}

CallerUsage CallerAccount::Usage(Time now) const {
  const MutexLock lock(&mutex_);
  const Totals totals = ReadTotals(now);
  const Totals& then = samples_[oldest_];
  const double seconds = std::max(1.0, InSeconds(now - then.at));
  const auto rate = [&](uint64_t Totals::* total) {
    return static_cast<double>(totals.*total - then.*total) / seconds;
  };
  return {
      .caller = name_,
      .address = address_,
      .requests = totals.requests,
      .received_bytes = totals.received_bytes,
      .written_bytes = totals.written_bytes,
      .sent_bytes = totals.sent_bytes,
      .time = Duration(totals.nanoseconds),
      .refused = refused_,
      .over_limit = over_limit_,
      .delayed = delayed_,
      .requests_per_second = rate(&Totals::requests),
      .written_bytes_per_second = rate(&Totals::written_bytes),
      .sent_bytes_per_second = rate(&Totals::sent_bytes),
      .seconds_per_second =
          InSeconds(Duration(totals.nanoseconds - then.nanoseconds)) / seconds,
      .watchers = static_cast<uint64_t>(watchers_.load()),
      .leases = static_cast<uint64_t>(leases_.load())};
}

}  // namespace strata::node
