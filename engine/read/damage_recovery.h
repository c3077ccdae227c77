#pragma once

#include <atomic>
#include <cstdint>

#include "base/status.h"

namespace strata::engine {

// Where the users of a keyspace take DataLoss. This class recovers from
// nothing; a store overrides it (engine/store/damage_handler.h).
//
// Thread-safe. The caller must not hold the keyspace's lock.
class DamageRecovery {
 public:
  virtual ~DamageRecovery() = default;

  // See IndexFileOptions::rebuild_wait_bytes.
  enum class Wait { kAlways, kIfShort };

  // Returns the Status or StatusOr of `operation`, which is repeated after the
  // index has been rebuilt. So it must have no effect if it fails. DataLoss
  // from here means that the backend is damaged, and has been reported.
  template <typename Operation>
  auto Run(const Operation& operation, Wait wait = Wait::kAlways)
      -> decltype(operation()) {
    for (int attempt = 1;; ++attempt) {
      const uint64_t before = rebuilds();
      auto result = operation();
      if (result.ok() || !IsDamage(StatusOf(result))) [[likely]] {
        return result;
      }
      RETURN_IF_ERROR(Recover(StatusOf(result), before, wait, attempt));
    }
  }

  // For background work, which does not wait. Returns whether the index has
  // been found damaged; if so, a rebuild follows.
  virtual bool NoteIndexDamage() { return false; }
  // For an error of the backend. Ignores all but DataLoss.
  virtual void ReportBackend(const Status& /*error*/) const {}

  uint64_t rebuilds() const {
    return rebuilds_.load(std::memory_order_acquire);
  }

 protected:
  // OK if the operation, which began after `rebuilds`, should be repeated.
  virtual Status Recover(const Status& error, uint64_t /*rebuilds*/,
                         Wait /*wait*/, int /*attempt*/) {
    return error;
  }
  void CountRebuild() { rebuilds_.fetch_add(1, std::memory_order_release); }

 private:
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter)
  static const Status& StatusOf(const Status& status) { return status; }
  template <typename T>
  static const Status& StatusOf(const StatusOr<T>& result) {
    return result.status();
  }

  std::atomic<uint64_t> rebuilds_ = 0;
};

}  // namespace strata::engine
