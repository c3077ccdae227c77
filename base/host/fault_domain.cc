#include "base/host/fault_domain.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <mutex>
#include <new>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/host/memory_reserve.h"
#include "base/host/threads.h"

namespace strata {
namespace {

constexpr Duration kRetryPause = std::chrono::milliseconds(5);
// How long a call waits for memory.
constexpr Duration kPatience = std::chrono::milliseconds(200);
// A call or thread that has not given up after this long is blocked.
constexpr Duration kBlocked = std::chrono::seconds(1);

std::atomic<std::new_handler> programs_new_handler = nullptr;
std::atomic<std::terminate_handler> programs_terminate_handler = nullptr;

// This thread's share of its domain's effects_.
thread_local int own_effects = 0;

}  // namespace

FaultDomain::Effect::Effect(FaultDomain* domain) : domain_(domain) {
  if (domain_ == nullptr) return;
  ++domain_->effects_;
  if (domain_ == Current()) ++own_effects;
  // Destructors run before the exception is caught and breaks the domain.
  refused_ = domain_->broken() ||
             (scope_ != nullptr && scope_->role_ == Role::kThread &&
              std::uncaught_exceptions() > 0);
}

FaultDomain::Effect::~Effect() {
  if (domain_ == nullptr) return;
  if (domain_ == Current()) --own_effects;
  --domain_->effects_;
}

FaultDomain::Enrollment::Enrollment(std::function<void()> halt,
                                    std::function<bool()> start)
    : domain_(Current() == nullptr ? nullptr : Current()->shared_from_this()),
      halt_(std::move(halt)),
      start_(std::move(start)) {
  if (domain_ == nullptr) return;
  const MutexLock lock(&domain_->mutex_);
  next_ = domain_->loops_;
  domain_->loops_ = this;
}

FaultDomain::Enrollment::~Enrollment() {
  if (domain_ == nullptr) return;
  const MutexLock lock(&domain_->mutex_);
  Enrollment** link = &domain_->loops_;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

FaultDomain::FaultDomain() : forks_(ForkCount()) {
  static std::once_flag installed;
  std::call_once(installed, InstallHandlers);
}

FaultDomain::~FaultDomain() {
  while (!inherited() && calls_.Sum() > 0) SleepFor(kRetryPause);
}

std::shared_ptr<FaultDomain> FaultDomain::Share() {
  if (std::shared_ptr<FaultDomain> copy = self_.Share()) return copy;
  return shared_from_this();
}

bool FaultDomain::inherited() const { return forks_ != ForkCount(); }

bool FaultDomain::IsInside() const {
  for (const Scope* scope = scope_; scope != nullptr; scope = scope->outer_) {
    if (scope->domain_ == this) return true;
  }
  return false;
}

bool FaultDomain::IsInsideAny() {
  for (const Scope* scope = scope_; scope != nullptr; scope = scope->outer_) {
    if (scope->domain_ != nullptr) return true;
  }
  return false;
}

Status FaultDomain::CallbackError() {
  // The unwinding of a canceled thread is no C++ exception, and must continue.
  if (std::current_exception() == nullptr) throw;
  return Contain([]() -> Status {
    constexpr char kThrew[] = "a callback threw an exception";
    try {
      throw;
    } catch (const std::exception& exception) {
      return {Code::kUnknown, Format("{}: {}", kThrew, exception.what())};
    } catch (...) {
      return {Code::kUnknown, kThrew};
    }
  });
}

void FaultDomain::CountCallsWith(std::function<bool()> busy) {
  busy_ = std::move(busy);
  has_own_count_ = true;
}

bool FaultDomain::HasCalls() const {
  return calls_.Sum() > 0 || (has_own_count_ && busy_());
}

// --- Memory ---

void FaultDomain::InstallHandlers() {
  programs_new_handler = std::set_new_handler(OnAllocationFailure);
  programs_terminate_handler = std::set_terminate(OnTerminate);
  SetCheckFailureHook(StopThreadAfterShortage);
}

// If this returns, operator new tries again.
void FaultDomain::OnAllocationFailure() {
  FaultDomain* const domain = Current();
  if (domain == nullptr) {
    const std::new_handler handler = programs_new_handler;
    if (handler == nullptr) throw std::bad_alloc();
    return handler();
  }
  if (scope_->role_ != Role::kCall) return domain->WaitForMemory(scope_->role_);
  // A destructor cannot throw.
  if (std::uncaught_exceptions() > 0)
    return domain->WaitForMemory(Role::kCritical);
  if (std::exchange(scope_->retried_, true)) throw std::bad_alloc();
}

void FaultDomain::WaitForMemory(Role role) {
  ReleaseMemoryReserve();
  if (!IsStarving()) starved_since_ = MonotonicNow();
  const Duration waited = MonotonicNow() - starved_since_.load();
  // A call that is still in progress may need a lock that this thread holds.
  if (role == Role::kCritical ? waited > kPatience
                              : waited > kBlocked && HasCalls()) {
    Break(OutOfMemoryError());
  }
  if (broken()) throw std::bad_alloc();
  ++starving_;
  troubled_ = true;
  SleepFor(kRetryPause);
  last_starved_ = MonotonicNow();
  --starving_;
  if (broken()) throw std::bad_alloc();
}

// The handler does not learn that a retry has succeeded; it is just not called
// again.
bool FaultDomain::IsStarving() const {
  return starving_ > 0 || MonotonicNow() - last_starved_.load() < kRetryPause;
}

// After a failed allocation, one of the library's threads may throw in a
// destructor or find an invariant violated. Only that thread then stops.
void FaultDomain::StopThreadAfterShortage() {
  FaultDomain* const domain = Current();
  if (domain == nullptr || scope_->role_ != Role::kThread) return;
  bool shortage = domain->broken() || std::uncaught_exceptions() > 0;
  try {
    if (std::current_exception() != nullptr) throw;
  } catch (const std::bad_alloc&) {
    shortage = true;
  } catch (...) {
    // The program's handler reports it.
  }
  if (!shortage) return;
  domain->Break(OutOfMemoryError());
  if (domain->stopped_ != nullptr) Cleanup(domain->stopped_);
  domain->effects_ -= own_effects;
  --domain->threads_;
  for (;;) pause();
}

void FaultDomain::OnTerminate() {
  StopThreadAfterShortage();
  if (const auto handler = programs_terminate_handler.load()) handler();
  std::abort();
}

// --- Threads ---

void FaultDomain::OnThreadStopped(std::function<void()> stopped) {
  stopped_ = std::move(stopped);
}

void FaultDomain::RunThread(const std::function<void()>& body) {
  ++threads_;
  const Scope scope(this, Role::kThread);
  if (!broken()) Cleanup(body);
  if (broken() && stopped_ != nullptr) Cleanup(stopped_);
  --threads_;
}

void FaultDomain::NoteMissingThread() {
  thread_missing_ = true;
  troubled_ = true;
}

bool FaultDomain::StartMissingThreads() {
  if (!thread_missing_) return true;
  // A failed allocation must not wait, or call Break, under the mutex.
  const Scope outside(nullptr, Role::kCall);
  const Scope scope(this, Role::kCall);
  const MutexLock lock(&mutex_);
  thread_missing_ = false;
  for (const Enrollment* loop = loops_; loop != nullptr; loop = loop->next_) {
    if (loop->start_ != nullptr && !loop->start_()) NoteMissingThread();
  }
  return !thread_missing_;
}

// --- Calls ---

Status FaultDomain::Admit(bool needs_threads) {
  const Duration deadline = MonotonicNow() + kPatience;
  while (!failed() && IsStarving()) {
    if (MonotonicNow() > deadline) return OutOfMemoryError();
    SleepFor(kRetryPause);
  }
  if (failed()) return error();
  if (!StartMissingThreads() && needs_threads) return NoThreadError();
  troubled_ = false;
  if (failed() || thread_missing_ || IsStarving()) troubled_ = true;
  return Status::Ok();
}

void FaultDomain::CheckProgress() {
  FaultDomain* const domain = Current();
  if (domain == nullptr || !domain->troubled()) return;
  if (domain->broken()) throw std::bad_alloc();
  const bool has_threads = domain->StartMissingThreads();
  if (scope_->role_ == Role::kThread) return;
  if (!has_threads) ThrowSystemError(EAGAIN, kCannotStartThread);
  if (domain->IsStarving() &&
      MonotonicNow() - domain->starved_since_.load() > kPatience) {
    throw std::bad_alloc();
  }
}

void FaultDomain::Wait(CondVar* changed, Mutex* mutex) {
  if (Current() == nullptr) return changed->Wait(mutex);
  if (!changed->WaitFor(mutex, kPoll)) CheckProgress();
}

void FaultDomain::AwaitBorrower(const std::function<void()>& wait) {
  if (Current() == nullptr) return wait();
  try {
    Critical(wait);
  } catch (const std::exception&) {
    Current()->AwaitStop(/*with_calls=*/false);
    throw;
  }
}

// --- Failure ---

void FaultDomain::Fail(Status cause) {
  const MutexLock lock(&mutex_);
  if (!failed_) cause_ = std::move(cause);
  failed_ = true;
  troubled_ = true;
}

void FaultDomain::Break(Status cause) {
  Fail(std::move(cause));
  if (broken_.exchange(true)) return;
  HaltLoops();
  ShutDownSockets(this);
}

Status FaultDomain::error() const {
  try {
    return Status(Code::kUnavailable, cause_.message(), cause_.reason())
        .WithHint(cause_.hint());
  } catch (const std::bad_alloc&) {
    return OutOfMemoryError(Code::kUnavailable);
  }
}

void FaultDomain::HaltLoops() {
  const MutexLock lock(&mutex_);
  for (const Enrollment* loop = loops_; loop != nullptr; loop = loop->next_) {
    loop->halt_();
  }
}

// A thread that waits for one that has stopped never ends.
void FaultDomain::AwaitStop(bool with_calls) {
  const int own = Current() == this && scope_->role_ == Role::kThread ? 1 : 0;
  for (auto pauses = kBlocked / kRetryPause; pauses > 0; --pauses) {
    if (threads_ <= own && !(with_calls && HasCalls())) return;
    HaltLoops();
    SleepFor(kRetryPause);
  }
}

void FaultDomain::Abandon() {
  if (abandoned_) return;
  while (effects_ > 0) SleepFor(kRetryPause);
  AwaitStop(/*with_calls=*/true);
  RevokeDescriptors(this);
  abandoned_ = true;
}

}  // namespace strata
