#include "engine/background/write_pacer.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace strata::engine {
namespace {

constexpr uint64_t kAllowanceShare = 8;
// A task takes several syncs however small the store is.
constexpr uint64_t kLeastAllowanceBytes = 2 << 20;
// A spent allowance counts as this fraction of itself, so the excess grows with
// the logarithm of the task's duration.
constexpr int64_t kSpentShare = 16;
// A task counts as this old when it begins.
constexpr Duration kInitialAge = std::chrono::milliseconds(1);
// A writer that was slower than its pace may catch up for this long.
constexpr Duration kBurst = std::chrono::milliseconds(10);
constexpr Duration kLongestDelay = std::chrono::milliseconds(500);

size_t SlotOf(WritePacer::Task task) { return static_cast<size_t>(task); }

}  // namespace

WritePacer::Allowance WritePacer::NewAllowance() const {
  const uint64_t bytes =
      RowBytes(backend_->Sizes()) + keyspace_->CurrentState()->memtable_bytes();
  const auto granted = static_cast<int64_t>(
      std::max(bytes / kAllowanceShare, kLeastAllowanceBytes));
  const Time began = clock_->Now() - kInitialAge;
  return {began, granted, granted, began};
}

void WritePacer::Set(Task task, const std::optional<Allowance>& allowance) {
  tasks_[SlotOf(task)] = allowance;
  has_tasks_ = tasks_[0] || tasks_[1];
  if (task == Task::kCompaction) postponed_until_ = UINT64_MAX;
}

void WritePacer::Begin(Task task) {
  const Allowance allowance = NewAllowance();
  const MutexLock lock(&mutex_);
  if (!tasks_[SlotOf(task)]) Set(task, allowance);
}

void WritePacer::End(Task task) {
  const MutexLock lock(&mutex_);
  Set(task, std::nullopt);
}

void WritePacer::PostponeCompaction(uint64_t bytes) {
  const MutexLock lock(&mutex_);
  if (written() >= bytes) return;
  Set(Task::kCompaction, std::nullopt);
  postponed_until_ = bytes;
}

void WritePacer::Freed(Task task, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  if (auto& allowance = tasks_[SlotOf(task)]) {
    allowance->left += static_cast<int64_t>(bytes / 2);
  }
}

bool WritePacer::IsBehind(Task task) const {
  const MutexLock lock(&mutex_);
  const auto& allowance = tasks_[SlotOf(task)];
  return allowance && allowance->left < allowance->granted / 2;
}

void WritePacer::SetWritten(uint64_t bytes, double stored_per_byte) {
  const uint64_t put = bytes - put_bytes();
  put_bytes_.store(bytes, std::memory_order_relaxed);
  const auto added =
      static_cast<int64_t>(static_cast<double>(put) * stored_per_byte);
  written_.store(written() + added, std::memory_order_relaxed);
  if (written() >= postponed_until_.load(std::memory_order_relaxed)) {
    const Allowance allowance = NewAllowance();
    const MutexLock lock(&mutex_);
    if (written() >= postponed_until_) Set(Task::kCompaction, allowance);
  }
  if (added == 0 || !has_tasks()) return;
  const Time now = clock_->Now();
  const MutexLock lock(&mutex_);
  for (auto& task : tasks_) {
    if (!task) continue;
    task->left -= added;
    const double share =
        static_cast<double>(added) /
        static_cast<double>(std::max(task->left, task->granted / kSpentShare));
    const auto cost = std::min<std::chrono::duration<double>>(
        (now - task->began) * share, kLongestDelay);
    task->next_write = std::min(std::max(task->next_write, now - kBurst) +
                                    std::chrono::duration_cast<Duration>(cost),
                                now + kLongestDelay);
  }
}

Duration WritePacer::Delay() const {
  Duration delay = Duration::zero();
  if (!has_tasks()) return delay;
  const Time now = clock_->Now();
  const MutexLock lock(&mutex_);
  for (const auto& task : tasks_) {
    if (task) delay = std::max(delay, task->next_write - now);
  }
  return delay;
}

}  // namespace strata::engine
