#include "engine/background/memtable_flusher.h"

#include <algorithm>
#include <utility>

#include "engine/background/write_pacer.h"
#include "engine/index/time_table.h"

namespace strata::engine {
namespace {

constexpr Duration kFirstRetry = std::chrono::milliseconds(50);
constexpr Duration kLastRetry = std::chrono::seconds(5);
constexpr auto kCommitBounds = DoublingBounds<14>(0.001);  // etcd's
// A smaller flush says little about the space that rows take.
constexpr uint64_t kLeastMeasuredBytes = 256 << 10;
constexpr double kMostStoredPerByte = 2.5;
// A memtable with more changes is written in parts.
constexpr uint64_t kWholeRows = 1 << 15;

}  // namespace

MemtableFlusher::MemtableFlusher(Worker* worker, Backend* backend,
                                 Keyspace* keyspace, StoreOptions options,
                                 Callback after_run, Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      options_(std::move(options)),
      after_run_(std::move(after_run)),
      logger_(logger),
      commit_(kCommitBounds),
      commit_write_(kCommitBounds) {}

void MemtableFlusher::Open(std::shared_ptr<const View> view, LogIndex applied) {
  applied_ = applied.value();
  flushed_ = applied.value();
  const MutexLock lock(&mutex_);
  active_ =
      std::make_shared<Memtable>(/*sequence=*/1, keyspace_->revision() + 1);
  const WriterLock alone(&keyspace_->lock);
  keyspace_->state.Exchange(
      std::make_shared<ReadState>(ReadState{active_, {}, std::move(view)}));
}

// --- entries ---

Memtable* MemtableFlusher::BeginEntry() {
  const MutexLock lock(&mutex_);
  CHECK(!closed_) << "a change after Close";
  entry_open_ = true;
  return active_.get();
}

void MemtableFlusher::EndEntry(LogIndex index, Term term, uint64_t checksum) {
  const MutexLock lock(&mutex_);
  CHECK(!closed_) << "a change after Close";
  active_->EndEntry(index, term, checksum);
  applied_.store(index.value(), std::memory_order_release);
  entry_open_ = false;
  if (std::exchange(entry_awaited_, false)) entry_ended_.NotifyAll();
  MaybeFreeze();
}

Memtable* MemtableFlusher::BeginUnlogged() {
  const MutexLock lock(&mutex_);
  if (closed_ || !broken_.ok() || entry_open_) return nullptr;
  entry_open_ = true;
  return active_.get();
}

void MemtableFlusher::EndUnlogged() {
  const MutexLock lock(&mutex_);
  entry_open_ = false;
  entry_ended_.NotifyAll();
  MaybeFreeze();
}

void MemtableFlusher::Break(const Status& error) {
  {
    const MutexLock lock(&mutex_);
    if (broken_.ok()) broken_ = error;
    entry_open_ = false;
    entry_ended_.NotifyAll();
  }
  worker_->Post(this, &MemtableFlusher::AnswerWaiters);
}

void MemtableFlusher::Halt(const Status& damage) {
  Break(damage);
  if (options_.on_damage != nullptr)
    options_.on_damage(damage, /*halted=*/true);
}

// Completes the flushes that have nothing to write, or all if the store is
// broken.
void MemtableFlusher::AnswerWaiters() {
  const MutexLock lock(&mutex_);
  NotifyWaiters(broken_.ok() ? flushed_sequence_ : UINT64_MAX, broken_);
}

// --- freezing ---

bool MemtableFlusher::AtThreshold() const {
  return active_->changes() >= options_.batch_changes ||
         active_->bytes() >= options_.batch_bytes;
}

void MemtableFlusher::MaybeFreeze() {
  if (entry_open_ || !active_->dirty()) return;
  // A memtable that is only due waits for the one before it, and grows; one
  // that is full does not, so that a commit stays bounded.
  if (AtThreshold() || (freeze_wanted_ && frozen_.empty())) {
    Freeze();
    PostFlush();
  } else if (!timer_set_) {
    timer_set_ = true;
    worker_->Post(this, &MemtableFlusher::OnTimer, options_.batch_interval);
  }
}

void MemtableFlusher::Freeze() {
  CHECK(!entry_open_);
  if (before_freeze_ != nullptr) before_freeze_(active_.get());
  freeze_wanted_ = false;
  frozen_.push_back(active_);
  active_ = std::make_shared<Memtable>(frozen_.back()->sequence() + 1,
                                       keyspace_->revision() + 1, spares_);
  auto next = std::make_shared<ReadState>();
  next->active = active_;
  const WriterLock alone(&keyspace_->lock);
  // Not a copy of frozen_: its first may be in the view already.
  next->frozen = keyspace_->state->frozen;
  next->frozen.push_back(frozen_.back());
  next->view = keyspace_->state->view;
  keyspace_->state.Exchange(std::move(next));
}

void MemtableFlusher::OnTimer() {
  const MutexLock lock(&mutex_);
  timer_set_ = false;
  if (!active_->dirty()) return;
  freeze_wanted_ = true;
  MaybeFreeze();
}

// --- writing ---

void MemtableFlusher::PostFlush(Duration delay) {
  if (flush_posted_) return;
  flush_posted_ = true;
  worker_->Post(this, &MemtableFlusher::FlushFrozen, delay);
}

void MemtableFlusher::FlushFrozen() {
  {
    const MutexLock lock(&mutex_);
    flush_posted_ = false;
  }
  WriteFrozen().IgnoreError();  // WriteFrozen handles its own errors
}

// A write that fails for lack of space is retried later.
Status MemtableFlusher::WriteFrozen() {
  Status status = TryWriteFrozen();
  if (!status.ok() && Survives(status)) {
    const MutexLock lock(&mutex_);
    PostFlush(NextRetry());
  }
  if (options_.after_flush != nullptr) {
    worker_->CallAfter(
        [after = options_.after_flush, status] { after(status); });
  }
  return status;
}

Status MemtableFlusher::TryWriteFrozen() {
  std::shared_ptr<Memtable> memtable;
  {
    const MutexLock lock(&mutex_);
    if (!broken_.ok()) return broken_;
    if (!frozen_.empty()) memtable = frozen_.front();
  }
  if (memtable == nullptr) return Status::Ok();
  if (options_.before_flush != nullptr) {
    RETURN_IF_ERROR(options_.before_flush());
  }
  const Time began = worker_->loop()->Now();
  RETURN_IF_ERROR(WriteMemtable(*memtable));
  commit_write_.AddSeconds(worker_->loop()->Now() - began);
  RETURN_IF_ERROR(backend_->Sync());
  commit_.AddSeconds(worker_->loop()->Now() - began);
  RETURN_IF_ERROR(SwapView(/*drop_frozen=*/true));
  ResetRetry();
  after_run_();
  FinishFlush(*memtable);
  return Status::Ok();
}

Status MemtableFlusher::WriteMemtable(const Memtable& memtable) {
  Memtable::Cursor rows(&memtable, {}, memtable.end());
  const Backend::Parts next = [&](Batch* part) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const bool more, rows.AddSome(part));
    if (more) return true;
    memtable.AddRecordsTo(options_.level, part);
    RETURN_IF_ERROR(
        FlushTimes(*keyspace_->CurrentState()->view, memtable, part));
    return false;
  };
  const auto before = static_cast<double>(RowBytes(backend_->Sizes()));
  if (memtable.changes() <= kWholeRows) {
    Batch batch;
    for (bool more = true; more;) {
      ASSIGN_OR_RETURN(more, next(&batch));
    }
    RETURN_IF_ERROR(backend_->Write(batch));
  } else {
    RETURN_IF_ERROR(backend_->WriteParts(next));
  }
  if (memtable.bytes() >= kLeastMeasuredBytes && !memtable.has_deleted_keys()) {
    const auto after = static_cast<double>(RowBytes(backend_->Sizes()));
    stored_per_byte_ =
        std::clamp((after - before) / static_cast<double>(memtable.bytes()),
                   1.0, kMostStoredPerByte);
  }
  return Status::Ok();
}

Status MemtableFlusher::SwapView(bool drop_frozen) {
  ASSIGN_OR_RETURN(std::shared_ptr<const View> view, backend_->NewView());
  std::shared_ptr<const ReadState> old;  // may free much; outside the lock
  auto next = std::make_shared<ReadState>();
  next->view = std::move(view);
  const WriterLock alone(&keyspace_->lock);
  const ReadState& now = *keyspace_->state;
  next->active = now.active;
  next->frozen.assign(now.frozen.begin() + (drop_frozen ? 1 : 0),
                      now.frozen.end());
  old = keyspace_->state.Exchange(std::move(next));
  return Status::Ok();
}

void MemtableFlusher::ShowIngested(std::shared_ptr<const View> view,
                                   Revision last, LogIndex index,
                                   const std::function<void(KeyIndex*)>& add) {
  std::shared_ptr<const ReadState> old;  // freed outside the locks
  {
    const MutexLock lock(&mutex_);
    CHECK(!entry_open_ && !active_->dirty() && frozen_.empty());
    active_ =
        std::make_shared<Memtable>(active_->sequence(), last + 1, spares_);
    auto next =
        std::make_shared<ReadState>(ReadState{active_, {}, std::move(view)});
    const WriterLock alone(&keyspace_->lock);
    add(&keyspace_->index);
    old = keyspace_->state.Exchange(std::move(next));
    keyspace_->newest.store(last.value(), std::memory_order_release);
    applied_.store(index.value(), std::memory_order_release);
    flushed_.store(index.value(), std::memory_order_release);
  }
  after_run_();
  if (options_.after_flush == nullptr) return;
  worker_->CallAfter([after = options_.after_flush] { after(Status::Ok()); });
}

void MemtableFlusher::FinishFlush(const Memtable& memtable) {
  const MutexLock lock(&mutex_);
  frozen_.pop_front();
  flushed_sequence_ = memtable.sequence();
  if (memtable.index() > LogIndex(0)) {
    flushed_.store(memtable.index().value(), std::memory_order_release);
  }
  NotifyWaiters(flushed_sequence_, Status::Ok());
  if (!frozen_.empty()) PostFlush();
  MaybeFreeze();
}

// Gives `status` to the callers waiting for memtables up to `sequence`.
void MemtableFlusher::NotifyWaiters(uint64_t sequence, const Status& status) {
  std::erase_if(waiters_, [&](Waiter& waiter) REQUIRES(kWork) {
    if (waiter.sequence > sequence) return false;
    worker_->CallAfter(
        [done = std::move(waiter.done), status] { done(status); });
    return true;
  });
}

bool MemtableFlusher::Survives(const Status& status) {
  if (status.code() == Code::kResourceExhausted) {
    logger_->Warn("no space to write to the backend; will try again",
                  {{"error", status}});
    return true;
  }
  const MutexLock lock(&mutex_);
  if (!broken_.ok()) return false;
  broken_ = status;
  logger_->Error("the backend failed permanently and accepts no more writes",
                 {{"error", status}});
  NotifyWaiters(UINT64_MAX, status);
  if (options_.on_damage != nullptr && IsDamage(status)) {
    worker_->CallAfter([on_damage = options_.on_damage, status] {
      on_damage(status, /*halted=*/true);
    });
    return false;
  }
  CHECK(options_.on_fatal != nullptr) << status.ToString();
  worker_->CallAfter(
      [on_fatal = options_.on_fatal, status] { on_fatal(status); });
  return false;
}

Duration MemtableFlusher::NextRetry() {
  retry_delay_ = std::clamp(retry_delay_ * 2, kFirstRetry, kLastRetry);
  return retry_delay_;
}

Status MemtableFlusher::broken() const {
  const MutexLock lock(&mutex_);
  return broken_;
}

// --- on demand ---

void MemtableFlusher::Flush(std::function<void(Status)> done) {
  const MutexLock lock(&mutex_);
  if (closed_) {
    return worker_->loop()->Post([done = std::move(done)] {
      done(UnavailableError("the store is closed"));
    });
  }
  // Even if the result is known now, `done` is queued in `waiters_`, which
  // Close completes. A task that was posted to the loop instead could run after
  // Close, when the objects that `done` uses are gone.
  if (!broken_.ok() || (!active_->dirty() && frozen_.empty())) {
    waiters_.push_back({flushed_sequence_, std::move(done)});
    return worker_->Post(this, &MemtableFlusher::AnswerWaiters);
  }
  const bool whole = active_->dirty();
  waiters_.push_back({whole ? active_->sequence() : frozen_.back()->sequence(),
                      std::move(done)});
  if (!whole) return;
  freeze_wanted_ = true;
  MaybeFreeze();
}

bool MemtableFlusher::HasFlushed(uint64_t sequence) {
  const MutexLock lock(&mutex_);
  if (flushed_sequence_ >= sequence) return true;
  freeze_wanted_ = true;
  MaybeFreeze();
  return false;
}

uint64_t MemtableFlusher::newest_sequence() const {
  const MutexLock lock(&mutex_);
  const bool has_any = entry_open_ || active_->dirty();
  return active_->sequence() - (has_any ? 0 : 1);
}

Status MemtableFlusher::FlushAll() {
  uint64_t memtables;  // excludes memtables frozen later
  {
    const MutexLock lock(&mutex_);
    while (entry_open_) {
      entry_awaited_ = true;
      FaultDomain::Wait(&entry_ended_, &mutex_);
    }
    if (active_->dirty()) Freeze();
    memtables = frozen_.size();
  }
  for (uint64_t i = memtables; i > 0; --i) RETURN_IF_ERROR(WriteFrozen());
  return Status::Ok();
}

StatusOr<std::shared_ptr<const View>> MemtableFlusher::FlushedView() {
  const WorkScope work(worker_);
  if (FaultDomain::CurrentIsBroken()) return AbandonedError();
  RETURN_IF_ERROR(FaultDomain::Critical(
      [this]() NO_THREAD_SAFETY_ANALYSIS { return FlushAll(); }));
  return keyspace_->CurrentState()->view;
}

void MemtableFlusher::Close(const Status& status) {
  const MutexLock lock(&mutex_);
  closed_ = true;
  NotifyWaiters(UINT64_MAX, status.ok() ? broken_ : status);
}

void MemtableFlusher::Count(StoreStats* stats) const {
  stats->commit = commit_.Read();
  stats->commit_write = commit_write_.Read();
}

}  // namespace strata::engine
