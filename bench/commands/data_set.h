#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The free space that an embedded engine needs to load the keys of `spec`.
uint64_t SpaceToLoad(const WorkloadSpec& spec);

// A store that is loaded once, for many rounds. It is a directory with the
// store and a text that describes it, which appears only when it is complete.
// Workloads with the same keys and values share it.
class DataSet {
 public:
  // Loads it into `parent` if it is missing there. Fails if another run is
  // using it. REQUIRES: this process has no other thread
  static StatusOr<DataSet> Open(const std::string& parent,
                                const std::string& engine,
                                const StoreOptions& store,
                                const WorkloadSpec& spec, uint64_t seed,
                                Monitor* monitor);

  // Returns the options for one round. If it `writes`, it gets a copy in
  // store.directory, so that every round starts with the same data.
  StatusOr<StoreOptions> ForRound(StoreOptions store, bool writes,
                                  Monitor* monitor) const;

 private:
  DataSet(std::string directory, std::unique_ptr<File> lock)
      : directory_(std::move(directory)), lock_(std::move(lock)) {}

  std::string directory_;
  std::unique_ptr<File> lock_;
};

}  // namespace strata::bench
