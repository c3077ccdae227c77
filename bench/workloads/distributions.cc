#include "bench/workloads/distributions.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace strata::bench {
namespace {

constexpr double kRise = 1 - Zipfian::kExponent;

// The integral of x^-kExponent from 1, and its inverse.
double Integral(double x) { return (std::pow(x, kRise) - 1) / kRise; }
double InverseIntegral(double y) { return std::pow(1 + y * kRise, 1 / kRise); }

}  // namespace

Permutation::Permutation(uint64_t size, uint64_t seed)
    : size_(size), bits_(static_cast<int>(std::bit_width(size))) {
  Random random(seed);
  for (uint64_t& key : keys_) key = random.Next();
}

// Each step is a bijection on numbers of bits_ bits. Repeating them until the
// result is in range restricts it to [0, size).
uint64_t Permutation::operator()(uint64_t index) const {
  const uint64_t mask = (uint64_t{1} << bits_) - 1;
  do {
    for (const uint64_t key : keys_) {
      index = (index * (key | 1) + (key >> 32)) & mask;
      index ^= index >> (bits_ / 2 + 1);
    }
  } while (index >= size_);
  return index;
}

uint64_t Zipfian::Next(uint64_t count, Random* random) {
  const auto last = static_cast<double>(count);
  if (count != count_) {
    count_ = count;
    low_ = Integral(1.5) - 1;
    high_ = Integral(last + 0.5);
  }
  while (true) {
    const double y = low_ + random->Fraction() * (high_ - low_);
    const double x = InverseIntegral(y);
    const double k = std::clamp(std::round(x), 1.0, last);
    // Only the lowest 0.02 of an interval can be rejected.
    if (k - x <= 0.4 || y >= Integral(k + 0.5) - std::pow(k, -kExponent)) {
      return static_cast<uint64_t>(k) - 1;
    }
  }
}

uint64_t KeyChooser::Next(uint64_t position, uint64_t inserted,
                          Random* random) {
  const uint64_t all = keys_ + inserted;
  switch (distribution_) {
    case Distribution::kUniform:
      return random->Below(all);
    case Distribution::kZipfian:
      return permutation_(zipfian_.Next(keys_, random));
    case Distribution::kLatest:
      return all - 1 - zipfian_.Next(all, random);
    case Distribution::kHot:
      return random->Below(std::max<uint64_t>(1, keys_ / 100));
    case Distribution::kShuffled:
      return permutation_(position % keys_);
    case Distribution::kSequential:
      break;
  }
  return position % keys_;
}

}  // namespace strata::bench
