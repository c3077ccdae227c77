#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <utility>

#include "base/mutex.h"
#include "strata/db.h"

// Refuses the writes that a transaction's function makes through the Db, and
// not through its Transaction.
namespace strata::api {

// The attempt whose function this thread runs, or 0. IDs are never reused.
inline thread_local uint64_t current_attempt = 0;
// A bit of current_attempt, which is set while such writes are deliberate.
inline constexpr uint64_t kOutsideBit = uint64_t{1} << 63;

class AttemptScope {
 public:
  explicit AttemptScope(uint64_t attempt)
      : outer_(std::exchange(current_attempt, attempt)),
        outer_scope_(std::exchange(innermost_, this)) {}
  ~AttemptScope() {
    current_attempt = outer_;
    innermost_ = outer_scope_;
  }
  AttemptScope(const AttemptScope&) = delete;
  AttemptScope& operator=(const AttemptScope&) = delete;

  // Whether this thread is in the function of `attempt`, at any depth.
  static bool IsInside(uint64_t attempt) {
    uint64_t running = current_attempt;
    for (const AttemptScope* scope = innermost_;
         (running & ~kOutsideBit) != attempt; scope = scope->outer_scope_) {
      if (scope == nullptr) return false;
      running = scope->outer_;
    }
    return true;
  }

 private:
  static inline thread_local const AttemptScope* innermost_ = nullptr;
  const uint64_t outer_;
  const AttemptScope* const outer_scope_;
};

// The open attempts of one Db's transactions. Thread-safe.
class OpenAttempts {
 public:
  // Returns its ID. `has_turn`: other transactions may be waiting for it.
  uint64_t Open(bool has_turn);
  // These three accept an ID that is not open.
  void Close(uint64_t id);
  bool IsOpen(uint64_t id);
  bool HasTurn(uint64_t id);

 private:
  std::atomic<uint64_t>& SlotOf(uint64_t id) {
    return firsts_[id % firsts_.size()];
  }

  // An attempt without a turn takes its slot if that is free, and no lock.
  std::array<std::atomic<uint64_t>, 64> firsts_ = {};
  Mutex mutex_;
  std::map<uint64_t, bool> has_turn_ GUARDED_BY(mutex_);
};

// Returns Reason::kOwnWrite if current_attempt belongs to a transaction of
// `db`, and lacks kOutsideBit. Does not throw.
Status RefuseOutsideWrite(Db* db);

}  // namespace strata::api
