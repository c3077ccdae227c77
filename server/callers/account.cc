#include "server/callers/account.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace strata::server {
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
  Verdict verdict;
  if (const std::string_view limit = Spend(charge, now); !limit.empty()) {
    verdict = Exceed(limit, !limits_.report_only, now);
  }
  if (!verdict.refused) Hold(charge);
  return verdict;
}

bool CallerAccount::IsTooHeavy(const Charge& charge) const {
  if (charge.weight == 0) return false;
  if (charge.vital && vital_calls_.load(kRelaxed) < kVitalCalls) return false;
  const uint64_t before = received_before_.load();
  return weights_[static_cast<size_t>(charge.queue)].load(kRelaxed) >=
             charge.max_weight ||
         received_bytes_.load() - before > charge.max_recent_bytes;
}

std::string_view CallerAccount::Spend(const Charge& charge, Time now) {
  const auto requests = static_cast<double>(limits_.requests_per_second);
  const auto bytes = static_cast<double>(limits_.written_bytes_per_second);
  if (now > filled_at_) {  // another thread may have read the clock later
    const double passed = InSeconds(now - std::exchange(filled_at_, now));
    request_tokens_ = std::min(requests, request_tokens_ + passed * requests);
    byte_tokens_ = std::min(bytes, byte_tokens_ + passed * bytes);
  }
  if (charge.adds_watcher && HasReached(watchers_, limits_.watchers)) {
    return "watchers";
  }
  if (charge.grants_lease && HasReached(leases_ + grants_, limits_.leases)) {
    return "leases";
  }
  if (requests > 0 && request_tokens_ < 1) return "requests_per_second";
  if (bytes > 0 && charge.writes) {
    const auto size = static_cast<double>(charge.bytes);
    if (byte_tokens_ < std::min(size, bytes)) return "written_bytes_per_second";
    byte_tokens_ -= size;
  }
  if (requests > 0) request_tokens_ -= 1;
  return {};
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
  if (charge.writes) written_bytes_.fetch_add(charge.bytes, kRelaxed);
  if (charge.adds_watcher) AddWatchers(1);
  if (charge.weight == 0) return;
  weights_[static_cast<size_t>(charge.queue)].fetch_add(charge.weight,
                                                        kRelaxed);
  if (charge.vital) vital_calls_.fetch_add(1, kRelaxed);
  if (charge.grants_lease) grants_.fetch_add(1, kRelaxed);
}

void CallerAccount::End(const Charge& charge, Duration took) {
  nanoseconds_.fetch_add(took.count(), kRelaxed);
  if (charge.weight == 0) return;
  weights_[static_cast<size_t>(charge.queue)].fetch_sub(charge.weight,
                                                        kRelaxed);
  if (charge.vital) vital_calls_.fetch_sub(1, kRelaxed);
  if (charge.grants_lease) grants_.fetch_sub(1, kRelaxed);
}

void CallerAccount::SetAddress(std::string_view host) {
  const MutexLock lock(&mutex_);
  address_ = host;
}

// A rate that has not changed keeps its bucket, so that a change of another
// limit allows no burst.
void CallerAccount::SetLimits(const CallerLimits& limits, Time now) {
  const MutexLock lock(&mutex_);
  if (limits == limits_) return;
  if (limits.requests_per_second != limits_.requests_per_second) {
    request_tokens_ = static_cast<double>(limits.requests_per_second);
  }
  if (limits.written_bytes_per_second != limits_.written_bytes_per_second) {
    byte_tokens_ = static_cast<double>(limits.written_bytes_per_second);
  }
  if (!limited_) filled_at_ = now;
  next_warning_ = Time::min();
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
  const auto bytes = static_cast<double>(limits_.written_bytes_per_second);
  return active || byte_tokens_ + InSeconds(now - filled_at_) * bytes < 0;
}

CallerUsage CallerAccount::Usage(Time now) const {
  const MutexLock lock(&mutex_);
  const Totals totals = ReadTotals(now);
  const Totals& then = samples_[oldest_];
  const double seconds = std::max(1.0, InSeconds(now - then.at));
  const auto rate = [&](uint64_t Totals::*total) {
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
      .requests_per_second = rate(&Totals::requests),
      .written_bytes_per_second = rate(&Totals::written_bytes),
      .sent_bytes_per_second = rate(&Totals::sent_bytes),
      .seconds_per_second =
          InSeconds(Duration(totals.nanoseconds - then.nanoseconds)) / seconds,
      .watchers = static_cast<uint64_t>(watchers_.load()),
      .leases = static_cast<uint64_t>(leases_.load())};
}

}  // namespace strata::server
