#include "node/limits/tenants/prefix_counter.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace strata::node {
namespace {

// In units of engine::UsageScan, which take about a microsecond.
constexpr int64_t kCountStepWork = 2000;
constexpr int64_t kSettleWork = 100'000;
constexpr int64_t kBriefWork = 20'000;
// The pause after a round is this many times as long as the round.
constexpr int kCountRest = 100;

}  // namespace

void PrefixCounter::Recount(bool urgent) {
  settle_work_ = kSettleWork;
  failed_ = false;
  const MutexLock lock(&mutex_);
  Request(State::kStale, urgent);
}

void PrefixCounter::Refresh(std::function<void()> done) {
  {
    const MutexLock lock(&mutex_);
    if (!stopped_) {
      Request(State::kUnsplit, /*urgent=*/true);
      return next_->waiters.push_back(std::move(done));
    }
  }
  done();
}

void PrefixCounter::RefreshBriefly() {
  int64_t work = kBriefWork;
  bool skipped = false;
  bool unfinished = false;
  for (const auto& [account, needed] : ledger_->ListOutdated(State::kUnsplit)) {
    bool done = false;
    const bool fits = needed < work / 2;
    while (fits && !done && work > 0)
      done = Advance(account, State::kUnsplit, &work);
    skipped = skipped || !done;
    unfinished = unfinished || (fits && !done);
  }
  const MutexLock lock(&mutex_);
  if (unfinished) Request(State::kUncounted, /*urgent=*/true);
  if (skipped && !unfinished) Request(State::kUnsplit, /*urgent=*/false);
}

void PrefixCounter::Settle(const PrefixLedger::Charge& charge) {
  if (failed_ || !ledger_->NeedsCount(charge)) return;
  bool done = false;
  while (!done && settle_work_ > 0) {
    int64_t work = 0;
    done = Advance(charge.account, State::kStale, &work);
    settle_work_ += work;
  }
  if (done) return;
  const MutexLock lock(&mutex_);
  Request(State::kStale, /*urgent=*/true);
}

void PrefixCounter::Stop() {
  stopped_ = true;
  tasks_.Stop();
  {
    const MutexLock lock(&counts_mutex_);
    counts_.clear();
  }
  std::vector<std::function<void()>> waiters =
      std::exchange(round_.waiters, {});
  {
    const MutexLock lock(&mutex_);
    if (next_) std::ranges::move(next_->waiters, std::back_inserter(waiters));
    next_.reset();
  }
  for (const auto& done : waiters) done();
}

void PrefixCounter::Request(State least, bool urgent) {
  if (!next_) next_ = Round();
  next_->least = std::min(next_->least, least);
  next_->urgent = next_->urgent || urgent;
  Schedule();
}

void PrefixCounter::Schedule() {
  if (running_ || !next_) return;
  const Time now = loop_->Now();
  if (next_->urgent || now >= rested_at_) {
    running_ = true;
    tasks_.Post([this] { BeginRound(); });
  } else if (!std::exchange(has_timer_, true)) {
    tasks_.After(rested_at_ - now, [this] {
      const MutexLock lock(&mutex_);
      has_timer_ = false;
      Schedule();
    });
  }
}

void PrefixCounter::BeginRound() {
  {
    const MutexLock lock(&mutex_);
    round_ = std::exchange(next_, std::nullopt).value_or(Round());
  }
  std::vector<PrefixLedger::Outdated> outdated =
      ledger_->ListOutdated(round_.least);
  std::ranges::stable_sort(outdated, std::greater<>(),
                           &PrefixLedger::Outdated::work);
  for (auto& each : outdated) left_.push_back(std::move(each.account));
  {
    const MutexLock lock(&counts_mutex_);
    for (const auto& [account, count] : counts_) left_.push_back(account);
  }
  Continue();
}

void PrefixCounter::Continue() {
  const Time began = loop_->Now();
  for (int64_t work = kCountStepWork; work > 0 && !left_.empty();) {
    if (Advance(left_.back(), round_.least, &work)) left_.pop_back();
  }
  busy_ += loop_->Now() - began;
  if (left_.empty()) return EndRound();
  tasks_.Post([this] { Continue(); });
}

void PrefixCounter::EndRound() {
  for (const auto& done : std::exchange(round_.waiters, {})) done();
  const MutexLock lock(&mutex_);
  rested_at_ = loop_->Now() + kCountRest * std::exchange(busy_, {});
  running_ = false;
  Schedule();
}

bool PrefixCounter::Advance(const AccountPtr& account, State least,
                            int64_t* work) {
  const Time began = loop_->Now();
  const MutexLock lock(&counts_mutex_);
  auto count = counts_.find(account);
  if (count == counts_.end()) {
    if (stopped_ || ledger_->StateOf(*account) < least) return true;
    count =
        counts_.emplace(account, ledger_->BeginCount(*account, *store_)).first;
  }
  int64_t left = kCountStepWork;
  const StatusOr<bool> finished = count->second.scan.Step(&left);
  *work -=
      std::max<int64_t>(kCountStepWork - left,
                        (loop_->Now() - began) / std::chrono::microseconds(1));
  if (finished.ok() && !*finished) return false;
  if (finished.ok()) {
    ledger_->EndCount(count->second, account.get());
  } else {
    failed_ = true;
    logger_->Warn(
        "cannot count a prefix that has a limit; its usage is an estimate",
        {{"error", finished.status()}});
  }
  counts_.erase(count);
  return true;
}

}  // namespace strata::node
