#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>

#include "base/mutex.h"
#include "base/sharded_pointer.h"
#include "base/shortage.h"
#include "base/thread_shards.h"
#include "strata/types.h"

namespace strata {

// The threads, descriptors and calls of one Db, Member or Client. They wait out
// a shortage together, or else stop together, as a crashed process would, while
// the program continues. base/host/README.md has the design.
//
// Each thread has a current domain, which the threads and descriptors that it
// creates join. The programs use none, and the static methods then have no
// effect. Thread-safe.
class FaultDomain : public std::enable_shared_from_this<FaultDomain> {
 public:
  // The effect of a failed allocation.
  enum class Role {
    kCall,      // throws; the code is exception-safe
    kCritical,  // waits briefly, then breaks the domain and throws
    kThread,    // waits until there is memory, or the domain is broken
  };

  // Makes a domain current. Inside a scope of the same domain, the more patient
  // of the two roles holds, even if a callback is between them.
  class Scope {
   public:
    Scope(FaultDomain* domain, Role role)
        : domain_(domain), outer_(scope_), role_(role) {
      const Scope* outer = outer_;
      while (outer != nullptr && outer->is_callback_) outer = outer->outer_;
      if (outer != nullptr && outer->domain_ == domain && outer->role_ > role) {
        role_ = outer->role_;
      }
      scope_ = this;
    }
    ~Scope() { scope_ = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

    Role role() const { return role_; }

   private:
    friend class FaultDomain;
    FaultDomain* const domain_;
    Scope* const outer_;
    Role role_;
    bool retried_ = false;
    bool is_callback_ = false;
  };

  // Counts a call of the program. The domain's destructor waits for it.
  class Call {
   public:
    explicit Call(FaultDomain* domain, bool counted = true)
        : count_(counted ? &domain->calls_.local() : nullptr) {
      if (count_ != nullptr) ++*count_;
    }
    ~Call() {
      if (count_ != nullptr) --*count_;
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

   private:
    std::atomic<uint64_t>* const count_;
  };

  // Surrounds an action that is visible outside the domain, such as a write to
  // a file. A broken domain starts none, and Abandon waits for the others.
  class Effect {
   public:
    explicit Effect(FaultDomain* domain = Current());
    ~Effect();
    Effect(const Effect&) = delete;
    Effect& operator=(const Effect&) = delete;

    bool refused() const { return refused_; }

   private:
    FaultDomain* const domain_;
    bool refused_ = false;
  };

  // Enrolls a loop in the current domain, if there is one. `halt` notifies the
  // loop that the domain is broken. `start` retries a thread that could not be
  // started, and returns whether it runs. Neither may block.
  class Enrollment {
   public:
    explicit Enrollment(std::function<void()> halt,
                        std::function<bool()> start = nullptr);
    ~Enrollment();
    Enrollment(const Enrollment&) = delete;
    Enrollment& operator=(const Enrollment&) = delete;

    FaultDomain* domain() const { return domain_.get(); }
    bool broken() const { return domain_ != nullptr && domain_->broken(); }

   private:
    friend class FaultDomain;
    const std::shared_ptr<FaultDomain> domain_;
    const std::function<void()> halt_;
    const std::function<bool()> start_;
    Enrollment* next_ = nullptr;
  };

  FaultDomain();  // only for make_shared
  ~FaultDomain();

  // Like shared_from_this(). While the references are sharded, threads that
  // call it do not contend, and the domain keeps itself alive.
  std::shared_ptr<FaultDomain> Share();
  void ShardReferences() { self_.Exchange(shared_from_this()); }
  void UnshardReferences() { self_.Exchange(nullptr); }

  static FaultDomain* Current() {
    return scope_ == nullptr ? nullptr : scope_->domain_;
  }
  static bool CurrentIsBroken() {
    return Current() != nullptr && Current()->broken();
  }
  // Whether the caller is one of its threads, or in one of its calls.
  bool IsInside() const;
  // The same for any domain. Unlike Current(), both see through a callback.
  static bool IsInsideAny();

  // Runs the program's code outside all domains, so that its allocations fail
  // as they do elsewhere in the program. Returns what it throws as an error,
  // which has no effect on the domain.
  template <typename Body>
  static Status RunCallback(const Body& body) {
    Scope outside(nullptr, Role::kCall);
    outside.is_callback_ = true;
    try {
      body();
      return Status::Ok();
    } catch (...) {
      return CallbackError();
    }
  }

  // Runs code that an exception would leave inconsistent. One that passes
  // through breaks the domain.
  template <typename Body>
  static auto Critical(const Body& body) -> decltype(body()) {
    FaultDomain* const domain = Current();
    if (domain == nullptr) return body();
    const Scope scope(domain, Role::kCritical);
    try {
      return body();
    } catch (const std::exception& exception) {
      domain->Break(ExceptionError(exception));
      throw;
    }
  }
  // The same for a destructor: the exception ends here.
  template <typename Body>
  static void Cleanup(const Body& body) noexcept {
    if (Current() == nullptr) return body();
    try {
      Critical(body);
    } catch (const std::exception&) {
      // The next call finds the domain broken.
    }
  }

  // These wait for another thread of the domain. They throw if it will not
  // respond, so it must not have borrowed from the caller's stack.
  static void CheckProgress();
  static void Wait(CondVar* changed, Mutex* mutex) REQUIRES(mutex);
  // Runs such a `wait` for a thread that has. Before it throws, it breaks the
  // domain and lets the threads stop.
  static void AwaitBorrower(const std::function<void()>& wait);
  static constexpr Duration kPoll = std::chrono::milliseconds(50);

  // The body of one of the domain's threads.
  void RunThread(const std::function<void()>& body);
  void NoteMissingThread();

  // If false, Admit would return OK.
  bool troubled() const { return troubled_; }
  // Whether a call may begin. Waits briefly for a shortage to pass.
  Status Admit(bool needs_threads);
  // The domain belongs to the parent of this process.
  bool inherited() const;

  // Refuses further calls. The objects are intact, and can be closed.
  void Fail(Status cause);
  bool failed() const { return failed_; }
  // Also stops the threads and all effects. The objects must be leaked.
  void Break(Status cause);
  bool broken() const { return broken_; }
  // Unavailable, with the first cause. REQUIRES: failed()
  Status error() const;
  // Releases the locks and ports. REQUIRES: broken(), !IsInside()
  void Abandon();

  // Set these at most once, before the first call. `busy` reports calls that
  // have no Call. `stopped` runs on each thread that a Break has ended.
  void CountCallsWith(std::function<bool()> busy);
  bool has_own_count() const { return has_own_count_; }
  void OnThreadStopped(std::function<void()> stopped);
  // The domain is a Client's, whose errors come from a server.
  void set_remote() { remote_ = true; }
  bool remote() const { return remote_; }

 private:
  static Status CallbackError();  // for the current exception
  static void InstallHandlers();
  static void OnAllocationFailure();
  static void OnTerminate();
  static void StopThreadAfterShortage();

  void WaitForMemory(Role role);
  bool IsStarving() const;
  bool HasCalls() const;
  bool StartMissingThreads();
  void HaltLoops();
  void AwaitStop(bool with_calls);

  static inline thread_local Scope* scope_ = nullptr;

  // Read by every call, and rarely written.
  const uint64_t forks_;
  std::atomic<bool> troubled_ = false;
  std::atomic<bool> failed_ = false;
  std::atomic<bool> broken_ = false;
  std::atomic<bool> has_own_count_ = false;
  bool remote_ = false;

  ThreadShards calls_;
  AtomicShardedPointer<FaultDomain> self_;
  std::atomic<int> threads_ = 0;
  std::atomic<int> effects_ = 0;
  std::atomic<bool> abandoned_ = false;
  std::atomic<bool> thread_missing_ = false;
  std::atomic<int> starving_ = 0;  // threads that sleep until their next try
  std::atomic<Duration> starved_since_ = Duration::zero();
  std::atomic<Duration> last_starved_ = Duration::zero();
  std::function<bool()> busy_;
  std::function<void()> stopped_;

  Mutex mutex_;
  Status cause_;  // constant once failed_
  Enrollment* loops_ GUARDED_BY(mutex_) = nullptr;
};

// The result of an Effect that was refused.
inline Status AbandonedError() { return OutOfMemoryError(Code::kUnavailable); }

}  // namespace strata
