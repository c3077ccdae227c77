#ifndef STRATA_BENCH_WORKLOADS_DISTRIBUTIONS_H_
#define STRATA_BENCH_WORKLOADS_DISTRIBUTIONS_H_

#include <array>
#include <cstdint>

#include "base/random.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// A pseudo-random permutation of [0, size) that needs no table. Immutable.
class Permutation {
 public:
  // REQUIRES: size > 0
  Permutation(uint64_t size, uint64_t seed);

  // REQUIRES: index < size
  uint64_t operator()(uint64_t index) const;

 private:
  uint64_t size_;
  int bits_;
  std::array<uint64_t, 4> keys_ = {};
};

// Draws ranks from 0, with probabilities proportional to 1 / (rank + 1)^0.99,
// as YCSB does. It is exact and takes constant time: rejection-inversion, by
// Hörmann and Derflinger (1996). Used by one thread.
class Zipfian {
 public:
  static constexpr double kExponent = 0.99;

  // Returns a rank below `count`, which may differ from call to call.
  uint64_t Next(uint64_t count, Random* random);

 private:
  uint64_t count_ = 0;
  double low_ = 0;  // the range of the integral, for count_
  double high_ = 0;
};

// Chooses key numbers. All choosers with one `seed` agree on the popular keys
// and on the shuffled order. Used by one thread.
class KeyChooser {
 public:
  // `keys` is the number of keys before any insert.
  KeyChooser(Distribution distribution, uint64_t keys, uint64_t seed)
      : distribution_(distribution), keys_(keys), permutation_(keys, seed) {}

  // Whether Next uses `position` instead of `random`.
  bool ordered() const {
    return distribution_ == Distribution::kSequential ||
           distribution_ == Distribution::kShuffled;
  }
  // Only kUniform and kLatest choose among the `inserted` keys too.
  uint64_t Next(uint64_t position, uint64_t inserted, Random* random);

 private:
  const Distribution distribution_;
  const uint64_t keys_;
  const Permutation permutation_;
  Zipfian zipfian_;
};

}  // namespace strata::bench

#endif  // STRATA_BENCH_WORKLOADS_DISTRIBUTIONS_H_
