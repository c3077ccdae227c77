#include "node/limits/load/budget.h"

#include <algorithm>
#include <string>

#include "base/format.h"

namespace strata::node {
namespace {

constexpr auto kRelaxed = std::memory_order_relaxed;
// See the table above Budget.
constexpr uint64_t kAssuredBytes = 16 << 10;
constexpr uint64_t kLightBytes = 64 << 10;
constexpr uint64_t kHeadroomFactor = 8;
// No protobuf library parses a larger message.
constexpr uint64_t kMaxResponseBytes = INT32_MAX;

}  // namespace

Status OutOfMemoryError() {
  return ResourceExhaustedError(
             "etcdserver: too many requests (--grpc-memory-bytes is exhausted)")
      .WithReason(Reason::kTooManyRequests);
}

uint64_t Budget::CeilingFor(uint64_t held) const {
  if (held <= kAssuredBytes) return UINT64_MAX;
  if (held <= kLightBytes) return limit_ + limit_ / 4;
  return limit_ - std::min(held * kHeadroomFactor, limit_ / 4);
}

bool Budget::Take(uint64_t bytes, uint64_t ceiling) {
  // Not add-then-undo: a large refused charge would make concurrent ones fail.
  uint64_t used = used_.load(kRelaxed);
  do {
    if (used + bytes > ceiling) return false;
  } while (!used_.compare_exchange_weak(used, used + bytes, kRelaxed));
  return true;
}

bool ConnectionBudget::Take(uint64_t bytes) {
  const uint64_t held = messages_.load(kRelaxed);
  const uint64_t limit = budget_->limit();
  // Above what large responses may fill, so that they cannot lock out a
  // connection that has many calls or streams.
  const uint64_t ceiling =
      std::max(budget_->CeilingFor(held + bytes), limit - limit / 8);
  if (held > std::max(limit / 2, kLightBytes) ||
      !budget_->Take(bytes, ceiling)) {
    return false;
  }
  messages_.fetch_add(bytes, kRelaxed);
  return true;
}

bool ConnectionBudget::Overdraw(uint64_t bytes) {
  const bool small = bytes <= CallBudget::kFreeBytes;
  if (!budget_->Take(bytes,
                     small ? UINT64_MAX : budget_->overdraft_ceiling())) {
    return false;
  }
  messages_.fetch_add(bytes, kRelaxed);
  return true;
}

void ConnectionBudget::Return(uint64_t bytes) {
  messages_.fetch_sub(bytes, kRelaxed);
  budget_->Return(bytes);
}

bool CallBudget::WithinShare() const {
  return account_ == nullptr ||
         account_->responses_.load(kRelaxed) - reserved_ <=
             account_->budget().limit() / 4;
}

Status CallBudget::CheckSize(uint64_t bytes) const {
  uint64_t max = kMaxResponseBytes;
  if (account_ != nullptr) {
    const Budget& budget = account_->budget();
    max = std::min(
        max, applied_ ? budget.overdraft_ceiling() : budget.CeilingFor(bytes));
  }
  if (bytes <= max) return Status::Ok();
  return ResourceExhaustedError(Format(
      "etcdserver: response is too large (it needs more than {} bytes of "
      "memory): request fewer keys at a time{}",
      max, max < kMaxResponseBytes ? ", or raise --grpc-memory-bytes" : ""));
}

Status CallBudget::Reserve(uint64_t bytes) {
  if (bytes <= std::max(reserved_, kFreeBytes)) return Status::Ok();
  RETURN_IF_ERROR(CheckSize(bytes));
  if (account_ == nullptr) return Status::Ok();
  Budget& budget = *account_->budget_;
  const uint64_t more = bytes - reserved_;
  const uint64_t held = account_->responses_.load(kRelaxed) + more;
  if (!budget.Take(more, std::max(budget.CeilingFor(held),
                                  applied_ ? budget.overdraft_ceiling() : 0))) {
    return OutOfMemoryError();
  }
  account_->responses_.fetch_add(more, kRelaxed);
  reserved_ = bytes;
  return Status::Ok();
}

void CallBudget::Settle(uint64_t bytes) {
  if (bytes <= kFreeBytes) bytes = 0;
  if (account_ == nullptr || bytes == reserved_) return;
  // Unsigned arithmetic wraps, so this also lowers the counters.
  const uint64_t change = bytes - std::exchange(reserved_, bytes);
  account_->responses_.fetch_add(change, kRelaxed);
  account_->budget_->used_.fetch_add(change, kRelaxed);
}

void StallGuard::Sent(uint64_t bytes) {
  sent_ += bytes;
  if (sent_ >= kProgressBytes) Reset();
}

bool StallGuard::MustClose(Time now, Duration timeout, const Budget* budget) {
  since_ = std::min(since_, now);
  if (budget != nullptr && budget->used() > budget->limit() / 4) {
    timeout = std::min(timeout, kPressedTimeout);
  }
  return now - since_ >= timeout;
}

}  // namespace strata::node
