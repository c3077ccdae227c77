#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/logger.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/background/worker.h"
#include "engine/read/keyspace.h"
#include "engine/store/restore.h"
#include "engine/store_options.h"

namespace strata::engine {

// Decides what follows from DataLoss in an open store. Damage in the backend is
// reported to the store's owner (StoreOptions::on_damage). A damaged index is
// rebuilt from the backend and the memtables, as a start would, while reads and
// writes that need only its sound parts continue.
//
// The first thread that cannot continue without the new index builds it. So no
// caller depends on another loop, not even in the middle of a log entry.
//
// Thread-safe. Its mutex is taken after a WorkScope began, and before the
// keyspace's lock.
class DamageHandler final : public DamageRecovery {
 public:
  // `rebuilt` is called, as work, when the index has been replaced.
  // All pointers must outlive this object.
  DamageHandler(Worker* worker, const Backend* backend, Keyspace* keyspace,
                StoreOptions options, std::function<void()> rebuilt,
                Logger* logger);

  bool NoteIndexDamage() override;
  void ReportBackend(const Status& error) const override;
  // Reports no more damage: the store has been replaced.
  void Abandon() { abandoned_ = true; }
  // While it is held, the index is not replaced, and the holder must not Run.
  Mutex* rebuild_mutex() { return &mutex_; }

 private:
  Status Recover(const Status& error, uint64_t before, Wait wait,
                 int attempt) override;
  void Step() REQUIRES(kWork);
  Status RebuildIfDamaged() REQUIRES(mutex_);
  Status Rebuild() REQUIRES(mutex_);

  Worker* const worker_;
  const Backend* const backend_;
  Keyspace* const keyspace_;
  const StoreOptions options_;
  const std::function<void()> rebuilt_;
  Logger* const logger_;

  std::atomic<bool> abandoned_ = false;
  std::atomic<bool> failed_ = false;  // error_ is set

  Mutex mutex_;                      // held during a rebuild
  Status error_ GUARDED_BY(mutex_);  // of a rebuild, which is not tried again
  bool replaced_ GUARDED_BY(mutex_) = false;  // rebuilt_ is to be called
};

}  // namespace strata::engine
