#ifndef STRATA_ENGINE_WORK_CONVERSION_H_
#define STRATA_ENGINE_WORK_CONVERSION_H_

#include <cstdint>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/convertible.h"
#include "engine/work/memtable_flusher.h"
#include "engine/work/shrink_scheduler.h"
#include "engine/work/worker.h"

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
  void Report(uint64_t left) REQUIRES(kWork);
  void Fail(const Status& status) REQUIRES(kWork);

  Worker* const worker_;
  Backend* const backend_;
  Convertible* const rows_;  // backend_, or null
  MemtableFlusher* const flusher_;
  ShrinkScheduler* const shrinker_;
  Logger* const logger_;

  uint64_t total_ GUARDED_BY(kWork) = 0;  // revisions
  Time began_ GUARDED_BY(kWork) = {};
  Time reported_ GUARDED_BY(kWork) = {};
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_WORK_CONVERSION_H_
