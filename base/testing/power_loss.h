#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/random.h"

namespace strata {

// Selects the unsynced things that survive a power loss. The fake disk numbers
// them: first the directory changes in order, then for each file, in order of
// creation, its length and its sectors in ascending order. Copyable; equal
// values give the same disk.
class PowerLoss {
 public:
  // Only synced data survives.
  static PowerLoss Nothing();
  // Everything survives, as if the caches were flushed at the last moment.
  static PowerLoss Everything();
  // Thing i survives if bit i is set; things from 64 on do not. With n =
  // FakeEnv::UnsyncedThings() <= 64, the masks below 2^n are all the outcomes.
  static PowerLoss Mask(uint64_t mask);
  // A random subset survives: few, half or most things. A sector that was
  // written several times may also come back in an intermediate state.
  static PowerLoss Random(uint64_t seed);
  // Nothing, everything, each combination of the first `masked` of `things`,
  // and `random` random subsets.
  static std::vector<PowerLoss> Sample(size_t things, size_t masked,
                                       uint64_t random);

  // Picks the state in which the next thing survives, from 0 (as synced) to
  // `newest`. Called by the fake disk.
  size_t Pick(size_t newest);

 private:
  enum class Kind { kNothing, kEverything, kMask, kRandom };
  PowerLoss(Kind kind, uint64_t mask, uint64_t seed);
  size_t PickAtRandom(size_t newest);

  Kind kind_;
  uint64_t mask_;
  strata::Random random_;
  uint64_t eighths_ = 0;  // survival probability, in eighths
  uint64_t next_ = 0;
};

}  // namespace strata
