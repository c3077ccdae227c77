#include "node/limits/tenants/tenants.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "node/limits/callers/ledger.h"
#include "node/limits/tenants/stored_limits.h"

namespace strata::node {
namespace {

// A start has other work to do.
constexpr Duration kFirstSurveyDelay = std::chrono::minutes(1);
constexpr Duration kSurveyPeriod = std::chrono::minutes(5);
// Regular surveys take at most one part in this many of the time.
constexpr int kSurveyRest = 1000;
constexpr Duration kLargestWarningPeriod = std::chrono::minutes(1);
constexpr size_t kWarnedPrefixes = 5;

void LogLargest(std::vector<PrefixUsage> prefixes, Logger* logger) {
  const PrefixUsage all = prefixes.front();
  prefixes.erase(prefixes.begin());
  std::ranges::stable_sort(prefixes, std::greater<>(),
                           &PrefixUsage::used_bytes);
  prefixes.resize(std::min(prefixes.size(), kWarnedPrefixes));
  std::string text;
  for (const PrefixUsage& usage : prefixes) {
    if (!text.empty()) text += ", ";
    text += Format("{} (live {}, history {})", Printable(usage.prefix, 128),
                   usage.live_bytes, usage.history_bytes);
  }
  logger->Warn(
      "NOSPACE: these prefixes hold the most bytes; compact to drop history, "
      "and see `stratactl usage`",
      {{"prefixes", text},
       {"live-bytes", all.live_bytes},
       {"history-bytes", all.history_bytes}});
}

}  // namespace

Tenants::Tenants(const Deps& deps, bool enabled)
    : deps_(deps),
      enabled_(enabled),
      next_survey_(deps.loop->Now() + kFirstSurveyDelay),
      ledger_(deps.loop, deps.logger,
              [this](bool urgent) { counter_.Recount(urgent); }),
      counter_(&ledger_, deps.store, deps.loop, deps.logger),
      gate_(&ledger_, &counter_, deps.store, deps.auth),
      survey_(deps.store, deps.loop) {}

Status Tenants::Restore() {
  if (!enabled_) return Status::Ok();
  ASSIGN_OR_RETURN(const Limits limits, ReadLimits(*deps_.store));
  ledger_.SetLimits({});  // the counts are of other content
  Install(limits);
  return Status::Ok();
}

void Tenants::Install(const Limits& limits) {
  if (!enabled_) return;
  const bool any = !limits.prefixes.empty();
  deps_.store->SetRowObserver(any ? &ledger_ : nullptr);
  ledger_.SetLimits(limits.prefixes);
  if (any) counter_.Recount(/*urgent=*/true);
  limits_prefixes_.store(any, std::memory_order_release);
  deps_.callers->SetLimits(limits.callers);
  const MutexLock lock(&mutex_);
  limits_ = limits;
}

Limits Tenants::limits() const {
  const MutexLock lock(&mutex_);
  return limits_;
}

// The counts come last, because writes soon make them estimates again.
void Tenants::Measure(ReportDone done) {
  survey_.Run([this,
               done = std::move(done)](const PrefixSurvey::Result& largest) {
    if (!largest.ok()) return done(largest.status());
    counter_.Refresh([this, done, largest] {
      done(UsageReport{
          .limits = limits(), .limited = ledger_.List(), .largest = *largest});
    });
  });
}

UsageReport Tenants::Glance() {
  bool due = false;
  {
    const MutexLock lock(&mutex_);
    due = TakeTurn(&next_survey_, kSurveyPeriod);
  }
  // With auth on, /metrics does not show them.
  if (due && !deps_.auth->enabled()) {
    survey_.Run([this, began = deps_.loop->Now()](const PrefixSurvey::Result&) {
      const Duration took = deps_.loop->Now() - began;
      const MutexLock lock(&mutex_);
      next_survey_ = std::max(next_survey_, began + kSurveyRest * took);
    });
  }
  counter_.RefreshBriefly();
  return {
      .limits = limits(), .limited = ledger_.List(), .largest = survey_.last()};
}

void Tenants::WarnOfLargest() {
  {
    const MutexLock lock(&mutex_);
    if (!TakeTurn(&next_warning_, kLargestWarningPeriod)) return;
  }
  survey_.Run([logger = deps_.logger](const PrefixSurvey::Result& largest) {
    if (largest.ok()) LogLargest(*largest, logger);
  });
}

bool Tenants::TakeTurn(Time* due, Duration period) {
  const Time now = deps_.loop->Now();
  if (now < *due) return false;
  *due = now + period;
  return true;
}

void Tenants::Stop() {
  survey_.Stop();
  counter_.Stop();
}

}  // namespace strata::node
