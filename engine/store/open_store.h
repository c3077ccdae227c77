#pragma once

#include <memory>
#include <string_view>

#include "engine/store/store.h"

namespace strata::engine {

// What a store's background work must allow for.
struct WorkOptions {
  // Peers or an archive read Store::CompactionHashes.
  bool hashes_compactions = true;
  // Writers wait for syncs of the log, so compactions and merges leave the disk
  // free between short steps.
  bool yields_disk = true;
  // History is saved slowly while the store is written. Not for an embedded
  // store, whose writers wait for that at the quota.
  bool spares_cpu = false;
  // For a repair: a version with this value, or a missing one, is saved as a
  // loss of its key. It outlives the store.
  std::string_view lost_value = {};
};

// Store::Open, with other WorkOptions than the default ones.
StatusOr<std::unique_ptr<Store>> OpenStore(std::unique_ptr<Backend> backend,
                                           const StoreOptions& options,
                                           const WorkOptions& work,
                                           Logger* logger);

}  // namespace strata::engine
