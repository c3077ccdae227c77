#include "rpc/callers/rate_queue.h"

#include <algorithm>
#include <utility>

namespace strata::rpc {
namespace {

// A high rate is served in batches.
constexpr Duration kShortestSleep = std::chrono::milliseconds(1);
// A changed limit, a finished list or a canceled call is noticed this soon.
constexpr Duration kLongestSleep = std::chrono::milliseconds(50);

}  // namespace

void RateQueue::Add(Request request) {
  {
    const MutexLock lock(&mutex_);
    if (!released_ && TryToQueue(&request)) return;
    request.charge.exempt = released_;
  }
  request.done(
      request.account->Retry(request.charge, /*last=*/true, loop_->Now()));
}

bool RateQueue::TryToQueue(Request* request) {
  const node::CallerAccount* const account = request->account;
  Caller& caller = callers_[account];
  if (caller.size + size_ >= kMaxRequests ||
      caller.bytes + bytes_ >= kMaxBytes) {
    if (caller.size == 0) callers_.erase(account);
    return false;
  }
  ++caller.size;
  ++size_;
  caller.bytes += request->charge.bytes;
  bytes_ += request->charge.bytes;
  // The rest of the timeout is for serving it. Unlike a timeout, a refusal also
  // tells the client that a write was not applied.
  const Time until =
      loop_->Now() + std::min(kMaxWait, request->timeout / 4 * 3);
  Line& line = caller.lanes[static_cast<size_t>(request->charge.lane)];
  const auto added = line.emplace(until, std::move(*request));
  if (added == line.begin()) WakeAfter(Duration::zero(), account);
  return true;
}

void RateQueue::WakeAfter(Duration delay, const node::CallerAccount* account) {
  const Time at = loop_->Now() + delay;
  Time& wake_at = callers_.at(account).wake_at;
  if (wake_at <= at) return;
  wake_at = at;
  loop_->After(delay, [this, account, at] { Wake(account, at); });
}

void RateQueue::Wake(const node::CallerAccount* account, Time at) {
  const MutexLock running(&running_);
  Callbacks decided;
  {
    const MutexLock lock(&mutex_);
    const auto found = callers_.find(account);
    if (found == callers_.end() || found->second.wake_at != at) return;
    found->second.wake_at = Time::max();
    const Duration sleep = Advance(&found->second, &decided);
    if (found->second.size == 0) {
      callers_.erase(found);
    } else {
      WakeAfter(sleep, account);
    }
  }
  for (const auto& callback : decided) callback();
}

Duration RateQueue::Advance(Caller* caller, Callbacks* decided) {
  const Time now = loop_->Now();
  Duration sleep = kLongestSleep;
  std::vector<Line*> open;
  for (Line& line : caller->lanes) {
    if (!line.empty()) open.push_back(&line);
  }
  while (!open.empty()) {
    Line* const line = std::ranges::min(
        open, {}, [](const Line* each) { return each->begin()->first; });
    const Time until = line->begin()->first;
    Request& request = line->begin()->second;
    request.charge.exempt = released_;
    std::optional<node::Verdict> verdict;
    if (request.budget != nullptr && request.budget->cancelled()) {
      request.account->Withdraw();
    } else {
      verdict =
          request.account->Retry(request.charge, /*last=*/now >= until, now);
    }
    if (verdict && verdict->delay) {
      sleep = std::min({sleep, *verdict->delay, until - now});
      std::erase(open, line);
      continue;
    }
    --caller->size;
    --size_;
    caller->bytes -= request.charge.bytes;
    bytes_ -= request.charge.bytes;
    decided->push_back(
        [done = std::move(request.done), verdict] { done(verdict); });
    line->erase(line->begin());
    if (line->empty()) std::erase(open, line);
  }
  return std::max(sleep, kShortestSleep);
}

void RateQueue::Release() {
  const MutexLock running(&running_);
  Callbacks decided;
  {
    const MutexLock lock(&mutex_);
    released_ = true;
    for (auto& [account, caller] : callers_) Advance(&caller, &decided);
    callers_.clear();
  }
  for (const auto& callback : decided) callback();
}

}  // namespace strata::rpc
