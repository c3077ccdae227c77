#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

enum class Greed {
  kNone,
  kPuts,
  kLists,
  kCompares,
  kWatchers,
  kPastLists,
  kChanges
};
inline constexpr std::array kEveryGreed = {
    Greed::kNone,     Greed::kPuts,      Greed::kLists,  Greed::kCompares,
    Greed::kWatchers, Greed::kPastLists, Greed::kChanges};

inline constexpr char kLightLoad[] =
    "a light client puts a key every 10 ms, and watches it";

struct GreedyOptions {
  Greed greed = Greed::kNone;
  uint64_t keys = 0;  // that it lists or compares; also its watchers
  Duration duration = {};
};

// Measures the light client's latencies, from when each put was due, while a
// greedy client runs on other connections. A put that fails, or a put or event
// that has not arrived after the cluster's timeout, counts with that timeout.
// Unimplemented if it reads kept history, and the servers have none.
// REQUIRES: the cluster has local servers
StatusOr<Measurement> RunGreedy(Cluster* cluster, const GreedyOptions& options);

}  // namespace strata::bench
