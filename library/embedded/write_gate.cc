#include "library/embedded/write_gate.h"

#include "base/check.h"
#include "base/host/fault_domain.h"
#include "base/limits.h"
#include "library/embedded/call_gate.h"

namespace strata::embed {
namespace {

// The proposal queue holds twice as many, so it never rejects a caller. It also
// holds the store's own requests, such as lease revocations.
constexpr uint64_t kCallersMax = limits::kMaxPendingProposals / 2;
constexpr uint64_t kCallersBytesMax = limits::kMaxPendingProposalBytes / 2;

static_assert(limits::kMaxPendingRevokes + kCallersMax <
              limits::kMaxPendingProposals);

// A full disk may recover; any other disk error is permanent.
bool IsTransient(const Status& failure) {
  return failure.code() == Code::kResourceExhausted;
}

}  // namespace

void WriteGate::Open(engine::Store* store) {
  MutexLock lock(&mutex_);
  store_ = store;
  UpdateIdle();
}

bool WriteGate::IsFull() const {
  return callers_ >= kCallersMax || bytes_ >= kCallersBytesMax ||
         bytes_ + store_->memtable_bytes() >= max_bytes_;
}

Status WriteGate::Enter(uint64_t bytes, bool may_wait) {
  MutexLock lock(&mutex_);
  if (store_ == nullptr) return StoreClosedError();
  if (!failure_.ok() && !IsTransient(failure_)) return failure_;
  if (may_wait && IsFull()) {
    ++waiting_;
    Status waited;
    try {
      waited = Wait();
    } catch (const std::exception& exception) {
      waited = ExceptionError(exception);
    }
    --waiting_;
    // Close waits for this thread to be done with the gate.
    if (store_ == nullptr) changed_.NotifyAll();
    RETURN_IF_ERROR(waited);
  }
  ++callers_;
  bytes_ += bytes;
  UpdateIdle();
  return Status::Ok();
}

void WriteGate::UpdateIdle() {
  idle_.store(store_ != nullptr && callers_ == 0 &&
                  (failure_.ok() || IsTransient(failure_)),
              std::memory_order_release);
}

Status WriteGate::Wait() {
  const uint64_t failures = failures_;
  do {
    if (!asked_) {
      // The store would flush by itself, but possibly much later.
      asked_ = true;
      const auto tried = [this](const Status& status) {
        {
          MutexLock flushed(&mutex_);
          asked_ = false;
        }
        // Unavailable: a snapshot has replaced the store, and its memtable.
        OnFlushDone(status.code() == Code::kUnavailable ? Status::Ok()
                                                        : status);
      };
      FaultDomain::Critical([&, store = store_] { store->Flush(tried); });
    }
    FaultDomain::Wait(&changed_, &mutex_);
    if (store_ == nullptr) return StoreClosedError();
    if (failures_ != failures) return failure_;
  } while (IsFull());
  return Status::Ok();
}

void WriteGate::Leave(uint64_t bytes) {
  MutexLock lock(&mutex_);
  --callers_;
  bytes_ -= bytes;
  UpdateIdle();
  // The writer's bytes have moved to the memtable, so usually nothing was
  // freed.
  if (store_ == nullptr || (waiting_ > 0 && !IsFull())) changed_.NotifyAll();
}

void WriteGate::OnFlushDone(const Status& status) {
  MutexLock lock(&mutex_);
  if (!status.ok()) {
    ++failures_;
    if (failure_.ok() || IsTransient(failure_)) failure_ = status;
    UpdateIdle();
  }
  if (waiting_ > 0) changed_.NotifyAll();
}

void WriteGate::Close() {
  MutexLock lock(&mutex_);
  store_ = nullptr;
  UpdateIdle();
  changed_.NotifyAll();
  while (callers_ > 0 || waiting_ > 0) changed_.Wait(&mutex_);
}

}  // namespace strata::embed
