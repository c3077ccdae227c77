#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/loop.h"
#include "node/limits/callers/caller.h"

namespace strata::node {

// Requests of one lane depend on the same rates, so they wait in one line.
enum class Lane {
  kGet,   // it reads at most one key
  kList,  // any other read of keys
  kWrite,
};
inline constexpr size_t kLanes = 3;

// The token buckets of one caller. Not thread-safe.
//
// The size of a response is known only afterwards, so it leaves a debt, as does
// a write that is larger than its bucket. Lists wait until all responses are
// paid for, and other requests only for those that were not lists: a client's
// health checks and heartbeats must not stall behind its own large list.
class CallerRates {
 public:
  struct Shortfall {
    std::string_view rate = {};  // a field of CallerLimits; empty: none. Static
    Duration wait = {};          // until it allows the request, at most 1 s
  };

  // A rate that has not changed keeps its tokens, so that a change of another
  // limit allows no burst.
  void SetLimits(const CallerLimits& limits, Time now);

  // Deducts a request of `bytes`, unless a rate falls short. `lists` are in
  // flight, and are expected to be as large as the recent ones.
  Shortfall Spend(Lane lane, uint64_t bytes, uint64_t lists, Time now);
  void SpendResponse(Lane lane, uint64_t bytes, Time now);
  bool HasDebt(Time now);

 private:
  struct Bucket {
    void SetRate(uint64_t per_second);
    void Take(double count) { tokens -= rate > 0 ? count : 0; }

    double rate = 0;  // also its capacity; 0: no limit
    double tokens = 0;
  };

  void Fill(Time now);

  Bucket requests_;
  Bucket written_;
  Bucket read_;
  Bucket read_without_lists_;
  bool report_only_ = false;
  double usual_list_bytes_ = 0;
  Time filled_at_ = {};
};

}  // namespace strata::node
