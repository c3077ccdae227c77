#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/cluster/messages.h"
#include "bench/measure/result.h"

namespace strata::bench {

struct LargeStoreOptions {
  uint64_t keys = 0;
  uint64_t old_revisions = 0;  // updates of random keys, which end the fill
  uint64_t value_bytes = 0;
  Content content = Content::kRandom;
  uint32_t in_flight = 0;
  // Updates of random keys per second during the steps, or 0. On local servers,
  // compactions between the steps keep the history at its length.
  uint64_t rate = 0;
  Duration warm_up = {};        // of those updates
  Duration compact_every = {};  // in "compactions", which needs a rate
  // After the fill, in the order of LargeStoreStepNames. Empty: "list", and on
  // local servers also "compact", "restart" and "join".
  std::vector<std::string> steps = {};
};

// "list, count, ..."
std::string LargeStoreStepNames();
// Fails on an unknown step, or on one that needs local servers.
Status CheckLargeStoreSteps(const std::vector<std::string>& steps, bool local);

// Fills a store, and then runs the steps.
// Appends a measurement for each finished step, with its time, the peak
// memory, and how the updates fared.
Status RunLargeStore(Cluster* cluster, const LargeStoreOptions& options,
                     std::vector<Measurement>* finished);

}  // namespace strata::bench
