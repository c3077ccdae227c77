#pragma once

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

// The sum of 1 / k^0.99 for k from 1 to `count`, in constant time.
double Zeta(uint64_t count);

// Draws ranks from 0, with probabilities of about 1 / (rank + 1)^0.99, by the
// method that YCSB uses: Gray et al., "Quickly Generating Billion-Record
// Synthetic Databases" (1994). Only the first two ranks have exactly that
// probability. Used by one thread.
class Zipfian {
 public:
  // `count` is the number of ranks at first.
  explicit Zipfian(uint64_t count) : first_count_(count) {}

  // Returns a rank below `count`, which may grow from call to call.
  uint64_t Next(uint64_t count, Random* random);

 private:
  const uint64_t first_count_;
  uint64_t count_ = 0;
  double zeta_ = 0;  // for count_
  double eta_ = 0;
};

// Draws lengths from `low` to `high`. Used by one thread.
class LengthChooser {
 public:
  // REQUIRES: low <= high
  LengthChooser(LengthDistribution distribution, uint64_t low, uint64_t high)
      : distribution_(distribution),
        low_(low),
        high_(high),
        zipfian_(high - low + 1) {}

  uint64_t Next(Random* random);

 private:
  const LengthDistribution distribution_;
  const uint64_t low_;
  const uint64_t high_;
  Zipfian zipfian_;
};

// Chooses records. All choosers with one `seed` agree on the shuffled order.
// Used by one thread.
class KeyChooser {
 public:
  // `spec` must outlive the chooser.
  KeyChooser(const WorkloadSpec* spec, uint64_t seed);

  // Whether Next uses `position` instead of `random`.
  bool ordered() const {
    return spec_.distribution == Distribution::kSequential ||
           spec_.distribution == Distribution::kShuffled;
  }
  // `inserted` is the number of records that were added to spec->keys.
  uint64_t Next(uint64_t position, uint64_t inserted, Random* random);

 private:
  uint64_t NextScrambled(uint64_t all, Random* random);
  uint64_t NextOfHotspot(Random* random) const;
  uint64_t NextAge(uint64_t all, Random* random) const;

  const WorkloadSpec& spec_;
  const Permutation permutation_;
  Zipfian zipfian_;
};

}  // namespace strata::bench
