#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/mutex.h"
#include "base/status.h"

namespace strata::bench {

// Knows which versions of each key a read may return. Thread-safe.
//
// Writes of one key that overlap in time may be applied in any order, so they
// form a group. Once one write of a group is acknowledged, the versions from
// before that group are stale. The ledger never rejects a linearizable history.
//
// Its 20 bytes per key are shared memory, which Linux does not count as the
// private memory of an embedded engine.
class Ledger {
 public:
  static constexpr uint64_t kBytesPerKey = 20;

  // For the key numbers below `capacity`. No key exists at first.
  static StatusOr<std::unique_ptr<Ledger>> Create(uint64_t capacity);
  ~Ledger();

  // Call it before a write is sent. Returns the write's version, and sets
  // `existed`, unless it is null, to whether the previous write was a put.
  uint32_t BeginWrite(uint32_t key, bool erase, bool* existed = nullptr);
  // Call it after the write was acknowledged.
  void EndWrite(uint32_t key);

  // Call it before a read is sent, and pass the result to Allows.
  uint32_t Now() const { return clock_; }
  // Whether that read may have returned `version`; nullopt is a missing key.
  bool Allows(uint32_t key, std::optional<uint32_t> version,
              uint32_t read_began) const;

  // Whether versions are about to run out, after two billion writes.
  bool exhausted() const { return clock_ > 4'000'000'000U; }
  // The number of keys whose last write is a put.
  uint64_t live_keys() const { return static_cast<uint64_t>(live_keys_); }

 private:
  // Times and versions are values of clock_. Version 0 is a delete.
  struct KeyState {
    uint32_t oldest_allowed;
    uint32_t oldest_since;
    uint32_t group_start;
    uint32_t last_delete;
    uint16_t in_flight;
    bool live;
  };
  static_assert(sizeof(KeyState) == kBytesPerKey);

  Ledger(KeyState* keys, uint64_t capacity)
      : keys_(keys), capacity_(capacity) {}
  Mutex* MutexOf(uint32_t key) const {
    return &mutexes_[key % mutexes_.size()];
  }

  KeyState* const keys_;  // each is guarded by its MutexOf
  const uint64_t capacity_;
  mutable std::array<Mutex, 1024> mutexes_;
  std::atomic<uint32_t> clock_ = 0;
  std::atomic<int64_t> live_keys_ = 0;
};

}  // namespace strata::bench
