#include "tests/correctness/whole/sim_host.h"

#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdarg>
#include <ctime>
#include <list>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"

namespace strata::whole {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

struct HostThread {
  void* (*function)(void*) = nullptr;
  void* argument = nullptr;
  pthread_t id = {};
  sem_t turn = {};
  const void* awaited = nullptr;  // the address that Wake must name
  Loop::TimerId timeout = 0;
  bool timed_out = false;
  bool ended = false;
  // The nesting depth of pthread_once. The simulator does not control that
  // function's lock, so the thread must not be preempted inside it.
  int in_once = 0;
};

// Null on the thread that runs the world.
thread_local HostThread* current_thread = nullptr;

// No field needs a lock, because only one thread runs at a time.
class Host {
 public:
  Host(SimWorld* world, const SimHostOptions& options)
      : loop_(world->NewLoop("host")),
        random_(options.seed),
        preempt_one_in_(options.preempt_one_in) {
    sem_init(&world_turn_, 0, 0);
  }

  Duration Read(clockid_t clock) const {
    const bool is_wall =
        clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    return is_wall ? Duration(loop_->WallNow()) + offset_ : loop_->Now();
  }
  void set_offset(Duration offset) { offset_ = offset; }
  Random& random() { return random_; }

  HostThread* Add(void* (*function)(void*), void* argument) {
    HostThread* const thread = &threads_.emplace_back(
        HostThread{.function = function, .argument = argument});
    sem_init(&thread->turn, 0, 0);
    MakeReady(thread);
    return thread;
  }
  // Searches from the newest thread, because the C library reuses thread IDs.
  HostThread* Find(pthread_t id) {
    const auto found = std::find_if(
        threads_.rbegin(), threads_.rend(),
        [id](const HostThread& thread) { return thread.id == id; });
    return found == threads_.rend() ? nullptr : &*found;
  }

  // Ends the caller's turn until Wake names `address`, or `timeout` has passed.
  // Returns false in the second case.
  bool Await(const void* address, std::optional<Duration> timeout) {
    HostThread* const self = current_thread;
    CHECK(self != nullptr) << "a function of the simulated world blocks";
    self->awaited = address;
    self->timed_out = false;
    self->timeout = !timeout ? 0 : loop_->After(*timeout + Delay(), [=, this] {
      self->timed_out = true;
      std::erase(waiting_, self);
      RunTurn(self);
    });
    if (address != nullptr) waiting_.push_back(self);
    sem_post(&world_turn_);
    AwaitTurn(&self->turn);
    return !self->timed_out;
  }
  void Sleep(Duration duration) { Await(nullptr, duration); }

  int Wake(const void* address, int most) {
    int woken = 0;
    std::erase_if(waiting_, [&](HostThread* thread) {
      if (thread->awaited != address || woken == most) return false;
      if (thread->timeout != 0) loop_->Cancel(thread->timeout);
      MakeReady(thread);
      ++woken;
      return true;
    });
    return woken;
  }

  // Sometimes pauses the current thread, to let others run. Most pauses are
  // short, and a few are as long as those on a busy machine.
  void MayPreempt() {
    if (preempt_one_in_ == 0 || current_thread->in_once > 0 ||
        !random_.OneIn(preempt_one_in_)) {
      return;
    }
    Sleep(random_.OneIn(20) ? milliseconds(random_.Below(50)) : Duration());
  }

  void EndThread() {
    HostThread* const self = std::exchange(current_thread, nullptr);
    self->ended = true;
    Wake(self, INT_MAX);
    sem_post(&world_turn_);
  }

  static void AwaitTurn(sem_t* turn) {
    while (sem_wait(turn) != 0) CHECK_EQ(errno, EINTR);
  }

 private:
  // Every switch takes some time, so that a thread that polls lets time pass.
  Duration Delay() { return Duration(random_.Between(1'000, 50'000)); }
  void MakeReady(HostThread* thread) {
    loop_->After(Delay(), [this, thread] { RunTurn(thread); });
  }
  void RunTurn(HostThread* thread) {
    sem_post(&thread->turn);
    AwaitTurn(&world_turn_);
  }

  const std::unique_ptr<SimLoop> loop_;
  Random random_;
  const uint64_t preempt_one_in_;
  Duration offset_{};
  sem_t world_turn_ = {};
  std::list<HostThread> threads_;
  std::vector<HostThread*> waiting_;  // the longest waiting first
};

// The host is global because the replacements of the C library's functions
// cannot take an extra argument. It is never destroyed, because threads may be
// left waiting when the process exits.
Host* host = nullptr;

// Returns the original function of the C library, or of a sanitizer, that this
// file's function of the same name replaces.
template <typename Function>
Function* Hidden(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

// NOLINTBEGIN(google-runtime-int): these are the C library's types.
using SystemCall = long(long, ...);
using CreateThread = int(pthread_t*, const pthread_attr_t*, void* (*)(void*),
                         void*);

void* RunHostThread(void* argument) {
  // This is the thread's first thread_local object, and so the last to be
  // destroyed. The destructors of the others still run during its turn.
  struct LastTurn {
    ~LastTurn() { host->EndThread(); }
  };
  auto* const self = static_cast<HostThread*>(argument);
  Host::AwaitTurn(&self->turn);
  current_thread = self;
  thread_local LastTurn last_turn;
  return self->function(self->argument);
}

Duration ToDuration(const timespec& time) {
  constexpr time_t kSecondsMax = 200L * 365 * 24 * 3600;
  return std::chrono::seconds(std::min(time.tv_sec, kSecondsMax)) +
         Duration(time.tv_nsec);
}

Duration TimeUntil(clockid_t clock, const timespec& time) {
  return std::max(ToDuration(time) - host->Read(clock), Duration());
}

// Acquires a lock by polling, and lets the other threads, including its holder,
// run between the attempts. That way, the functions that unlock need no
// replacements.
template <typename Lock>
int Acquire(int (*try_lock)(Lock*), Lock* lock) {
  if (current_thread != nullptr) host->MayPreempt();
  for (Duration pause = microseconds(1);; pause *= 2) {
    const int error = try_lock(lock);
    if (error != EBUSY) return error;
    pause = std::min<Duration>(pause, milliseconds(5));
    if (current_thread != nullptr) host->Sleep(pause);
  }
}

int AwaitCondition(pthread_cond_t* condition, pthread_mutex_t* mutex,
                   std::optional<Duration> timeout) {
  pthread_mutex_unlock(mutex);
  const bool notified = host->Await(condition, timeout);
  pthread_mutex_lock(mutex);
  return notified ? 0 : ETIMEDOUT;
}

// Futures, semaphores and the guards of static variables wait with this call.
long Futex(const int* word, int operation, int value, const timespec* time) {
  const int command = operation & FUTEX_CMD_MASK;
  if (command == FUTEX_WAKE) return host->Wake(word, value);
  CHECK(command == FUTEX_WAIT || command == FUTEX_WAIT_BITSET) << operation;
  std::optional<Duration> timeout;
  if (time != nullptr) {
    const bool is_wall = (operation & FUTEX_CLOCK_REALTIME) != 0;
    timeout = command == FUTEX_WAIT ? ToDuration(*time)
              : is_wall             ? TimeUntil(CLOCK_REALTIME, *time)
                                    : TimeUntil(CLOCK_MONOTONIC, *time);
  }
  const bool differs = *word != value;
  if (!differs && host->Await(word, timeout)) return 0;
  errno = differs ? EAGAIN : ETIMEDOUT;
  return -1;
}

}  // namespace

bool RunOnSimHost(SimWorld* world, const SimHostOptions& options,
                  Duration patience, const std::function<void()>& body) {
  CHECK(host == nullptr);
  // A switch between threads is quickest if they share a core.
  cpu_set_t cores;
  CPU_ZERO(&cores);
  CPU_SET(std::max(sched_getcpu(), 0), &cores);
  sched_setaffinity(0, sizeof(cores), &cores);
  host = new Host(world, options);
  bool returned = false;
  std::thread([&] {
    body();
    returned = true;
  }).detach();
  return world->RunUntil([&] { return returned; }, patience);
}

void SetHostClockOffset(Duration offset) { host->set_offset(offset); }

// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-*)
extern "C" {

int pthread_create(pthread_t* id, const pthread_attr_t* attributes,
                   void* (*function)(void*), void* argument) noexcept {
  auto* const create = Hidden<CreateThread>("pthread_create");
  if (host == nullptr) return create(id, attributes, function, argument);
  HostThread* const thread = host->Add(function, argument);
  CHECK_EQ(create(id, attributes, RunHostThread, thread), 0);
  thread->id = *id;
  return 0;
}

int pthread_join(pthread_t id, void** result) {
  HostThread* const thread = host == nullptr ? nullptr : host->Find(id);
  while (thread != nullptr && !thread->ended) host->Await(thread, {});
  return Hidden<int(pthread_t, void**)>("pthread_join")(id, result);
}

int pthread_once(pthread_once_t* once, void (*function)()) {
  static auto* const kOnce =
      Hidden<int(pthread_once_t*, void (*)())>("pthread_once");
  if (current_thread == nullptr) return kOnce(once, function);
  ++current_thread->in_once;
  const int error = kOnce(once, function);
  --current_thread->in_once;
  return error;
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  return Acquire<pthread_mutex_t>(pthread_mutex_trylock, mutex);
}
int pthread_rwlock_rdlock(pthread_rwlock_t* lock) noexcept {
  return Acquire<pthread_rwlock_t>(pthread_rwlock_tryrdlock, lock);
}
int pthread_rwlock_wrlock(pthread_rwlock_t* lock) noexcept {
  return Acquire<pthread_rwlock_t>(pthread_rwlock_trywrlock, lock);
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return AwaitCondition(condition, mutex, {});
}
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           clockid_t clock, const timespec* time) {
  return AwaitCondition(condition, mutex, TimeUntil(clock, *time));
}
// Its callers, CondVar and Asio, give their conditions the monotonic clock.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* time) {
  return AwaitCondition(condition, mutex, TimeUntil(CLOCK_MONOTONIC, *time));
}
int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  if (host != nullptr) host->Wake(condition, 1);
  return 0;
}
int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  if (host != nullptr) host->Wake(condition, INT_MAX);
  return 0;
}

// Like the C library, this passes on six arguments, however many there are.
__attribute__((no_sanitize("address"))) long syscall(long number,
                                                     ...) noexcept {
  std::array<long, 6> args = {};
  va_list list;
  va_start(list, number);
  for (long& each : args) each = va_arg(list, long);
  va_end(list);
  if (host == nullptr || number != SYS_futex) {
    return Hidden<SystemCall>("syscall")(number, args[0], args[1], args[2],
                                         args[3], args[4], args[5]);
  }
  // NOLINTBEGIN(performance-no-int-to-ptr)
  return Futex(reinterpret_cast<const int*>(args[0]), static_cast<int>(args[1]),
               static_cast<int>(args[2]),
               reinterpret_cast<const timespec*>(args[3]));
  // NOLINTEND(performance-no-int-to-ptr)
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (host == nullptr) {
    return static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  }
  const Duration now = host->Read(clock);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(now);
  *time = {.tv_sec = seconds.count(), .tv_nsec = (now - seconds).count()};
  return 0;
}

int nanosleep(const timespec* duration, timespec* left) {
  if (host == nullptr) {
    return static_cast<int>(syscall(SYS_nanosleep, duration, left));
  }
  host->Sleep(ToDuration(*duration));
  return 0;
}

int sched_yield() noexcept {
  if (current_thread != nullptr) host->Sleep({});
  return 0;
}

// The store changes its reads once a thread has waited for the real disk, which
// happens here only when the kernel loads this program's code.
int getrusage(int who, rusage* usage) noexcept {
  if (host == nullptr)
    return static_cast<int>(syscall(SYS_getrusage, who, usage));
  *usage = {};
  return 0;
}

ssize_t getrandom(void* buffer, size_t size, unsigned flags) {
  if (host == nullptr) return syscall(SYS_getrandom, buffer, size, flags);
  std::generate_n(static_cast<char*>(buffer), size,
                  [] { return static_cast<char>(host->random().Next()); });
  return static_cast<ssize_t>(size);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming,readability-inconsistent-*)
// NOLINTEND(google-runtime-int)

}  // namespace strata::whole
