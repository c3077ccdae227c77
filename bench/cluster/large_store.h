#ifndef STRATA_BENCH_CLUSTER_LARGE_STORE_H_
#define STRATA_BENCH_CLUSTER_LARGE_STORE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

struct LargeStoreOptions {
  uint64_t keys = 0;
  uint64_t value_bytes = 0;
  uint32_t in_flight = 0;
  // After the fill, in this order. Empty: all but "count" and "defragment" on
  // local servers, or only "list" on other clusters.
  std::vector<std::string> steps = {};
};

// Fails on an unknown step, or on one that needs local servers.
Status CheckLargeStoreSteps(const std::vector<std::string>& steps, bool local);

// Fills a store, and then runs the steps.
// Appends a measurement for each finished step, with its time and the peak
// memory.
Status RunLargeStore(Cluster* cluster, const LargeStoreOptions& options,
                     std::vector<Measurement>* finished);

}  // namespace strata::bench

#endif  // STRATA_BENCH_CLUSTER_LARGE_STORE_H_
