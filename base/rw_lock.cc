#include "base/rw_lock.h"

namespace strata {
namespace {

// Some microseconds, which is longer than a put or a get holds the lock.
constexpr int kSpins = 200;

void RelaxCpu() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("isb");
#endif
}

}  // namespace

template <typename Condition>
void RwLock::Await(const Condition& condition) {
  for (;;) {
    for (int spin = 0; spin < kSpins; ++spin) {
      if (condition()) return;
      RelaxCpu();
    }
    const MutexLock lock(&mutex_);
    sleeping_ = true;
    if (condition()) return;
    changed_.Wait(&mutex_);
  }
}

void RwLock::Wake() {
  const MutexLock lock(&mutex_);
  sleeping_ = false;
  changed_.NotifyAll();
}

void RwLock::AwaitEntry() {
  for (int spin = 0; spin < kSpins; ++spin) {
    if (!writer_ && TryEnter()) return;
    RelaxCpu();
  }
  ++overtaken_;
  do {
    Await([this] { return !writer_; });
  } while (!TryEnter());
  --overtaken_;  // Leave() wakes the writer
}

void RwLock::AwaitTurn() {
  Await([this] { return !writer_ && overtaken_ == 0; });
}

void RwLock::AwaitReaders() {
  for (size_t i = 0; i < ThreadShards::kShards; ++i) {
    Await([this, i] { return readers_[i] == 0; });
  }
}

}  // namespace strata
