#include "bench/driver/ledger.h"

#include <sys/mman.h>

#include <cerrno>

namespace strata::bench {

StatusOr<std::unique_ptr<Ledger>> Ledger::Create(uint64_t capacity) {
  void* const zeros =
      mmap(nullptr, capacity * sizeof(KeyState), PROT_READ | PROT_WRITE,
           MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (zeros == MAP_FAILED) {
    return ErrnoError("cannot reserve memory to verify this many keys", errno);
  }
  return std::unique_ptr<Ledger>(
      new Ledger(static_cast<KeyState*>(zeros), capacity));
}

Ledger::~Ledger() { munmap(keys_, capacity_ * sizeof(KeyState)); }

uint32_t Ledger::BeginWrite(uint32_t key, bool erase, bool* existed) {
  const MutexLock lock(MutexOf(key));
  KeyState& state = keys_[key];
  const uint32_t version = ++clock_;
  if (state.in_flight++ == 0) state.group_start = version;
  if (erase) state.last_delete = version;
  if (state.live == erase) live_keys_ += erase ? -1 : 1;
  if (existed != nullptr) *existed = state.live;
  state.live = !erase;
  return version;
}

void Ledger::EndWrite(uint32_t key) {
  const MutexLock lock(MutexOf(key));
  KeyState& state = keys_[key];
  --state.in_flight;
  if (state.oldest_allowed == state.group_start) return;
  state.oldest_allowed = state.group_start;
  state.oldest_since = ++clock_;
}

bool Ledger::Allows(uint32_t key, std::optional<uint32_t> version,
                    uint32_t read_began) const {
  const MutexLock lock(MutexOf(key));
  const KeyState& state = keys_[key];
  if (version.has_value() && *version > clock_) return false;
  // A write was acknowledged during the read; the earlier bound is not kept.
  if (state.oldest_since > read_began) return true;
  return version.value_or(state.last_delete) >= state.oldest_allowed;
}

}  // namespace strata::bench
