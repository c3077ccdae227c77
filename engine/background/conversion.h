#pragma once

#include <optional>

#include "base/logger.h"
#include "base/long_step.h"
#include "engine/backend.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/shrink_scheduler.h"
#include "engine/background/worker.h"
#include "engine/convertible.h"

namespace strata::engine {

// Compresses the rows that a store had before compression was turned on. Each
// step is a small commit, and the steps take at most a quarter of the flusher's
// time. They reuse the pages that earlier steps have freed, so the file hardly
// grows, and they wait while a reader or a full disk prevents that.
//
// The backend records the position, so the next start resumes the work.
class RowConversion {
 public:
  // All arguments outlive it.
  RowConversion(Worker* worker, Backend* backend, MemtableFlusher* flusher,
                ShrinkScheduler* shrinker, Logger* logger);

  // Call once. Does nothing unless the backend is Convertible.
  void Start();

 private:
  void Begin() REQUIRES(kWork);
  void Step() REQUIRES(kWork);
  bool ReadersPinMuch() const REQUIRES(kWork);
  void Fail(const Status& status) REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  Convertible* const rows_;  // backend_, or null
  MemtableFlusher* const flusher_;
  ShrinkScheduler* const shrinker_;
  Logger* const logger_;

  std::optional<LongStep> shown_ GUARDED_BY(kWork);  // set between steps
};

}  // namespace strata::engine
