#include "bench/workloads/distributions.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace strata::bench {
namespace {

constexpr double kTheta = 0.99;
// YCSB's scrambled distribution has this many ranks, for any number of records.
constexpr uint64_t kScrambledRanks = 10'000'000'001;

// FNV-1a of the number's bytes, and of that the magnitude as a signed number,
// so that the popular records are the same as in YCSB.
uint64_t ScrambleRank(uint64_t rank) {
  uint64_t hash = 0xcbf29ce484222325U;
  for (int shift = 0; shift < 64; shift += 8) {
    hash = (hash ^ ((rank >> shift) & 0xff)) * 0x100000001b3U;
  }
  return (hash >> 63) == 0 ? hash : -hash;
}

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

// The terms from the 16th on are summed by the Euler-Maclaurin formula.
double Zeta(uint64_t count) {
  constexpr uint64_t kFirst = 16;
  const auto term = [](uint64_t k) {
    return std::pow(static_cast<double>(k), -kTheta);
  };
  const auto head = [&term](uint64_t last) {
    double sum = 0;
    for (uint64_t k = 1; k <= last; ++k) sum += term(k);
    return sum;
  };
  const auto tail = [&term](uint64_t k) {
    const auto x = static_cast<double>(k);
    return term(k) * (x / (1 - kTheta) + 0.5 - kTheta / (12 * x));
  };
  static const double kOffset = head(kFirst) - tail(kFirst);
  return count <= kFirst ? head(count) : kOffset + tail(count);
}

uint64_t Zipfian::Next(uint64_t count, Random* random) {
  static const double kZetaOfTwo = Zeta(2);
  if (count != count_) {
    count_ = count;
    zeta_ = Zeta(count);
    // As in YCSB, this term keeps the first count.
    const double ranks = std::max(3.0, static_cast<double>(first_count_));
    if (count > 2)
      eta_ = (1 - std::pow(2 / ranks, 1 - kTheta)) / (1 - kZetaOfTwo / zeta_);
  }
  const double u = random->Fraction();
  if (u * zeta_ < 1) return 0;
  if (u * zeta_ < kZetaOfTwo) return 1;
  const double part = std::pow(1 - eta_ * (1 - u), 1 / (1 - kTheta));
  return std::min(count - 1,
                  static_cast<uint64_t>(part * static_cast<double>(count)));
}

uint64_t LengthChooser::Next(Random* random) {
  return distribution_ == LengthDistribution::kUniform
             ? random->Between(low_, high_)
             : low_ + zipfian_.Next(high_ - low_ + 1, random);
}

KeyChooser::KeyChooser(const WorkloadSpec* spec, uint64_t seed)
    : spec_(*spec),
      permutation_(spec->keys, seed),
      zipfian_(spec->distribution == Distribution::kZipfian ? kScrambledRanks
                                                            : spec->keys - 1) {}

uint64_t KeyChooser::Next(uint64_t position, uint64_t inserted,
                          Random* random) {
  const uint64_t keys = spec_.keys;
  const uint64_t all = keys + inserted;
  switch (spec_.distribution) {
    case Distribution::kUniform:
      // YCSB's never chooses an inserted record.
      return random->Below(spec_.insert_order == InsertOrder::kAppended ? all
                                                                        : keys);
    case Distribution::kZipfian:
      return NextScrambled(all, random);
    case Distribution::kLatest:
      return all == 1 ? 0 : all - 1 - zipfian_.Next(all - 1, random);
    case Distribution::kHot:
      return random->Below(std::max<uint64_t>(1, keys / 100));
    case Distribution::kHotspot:
      return NextOfHotspot(random);
    case Distribution::kExponential:
      return all - 1 - NextAge(all, random);
    case Distribution::kShuffled:
      return permutation_(position % keys);
    case Distribution::kSequential:
      break;
  }
  return position % keys;
}

// The ranks are spread over twice the expected inserts too, so that an insert
// does not change which records are popular.
uint64_t KeyChooser::NextScrambled(uint64_t all, Random* random) {
  const double inserts =
      static_cast<double>(spec_.operations) * spec_.share(Operation::kInsert);
  const uint64_t places = spec_.keys + static_cast<uint64_t>(2 * inserts) + 1;
  for (int attempt = 0; attempt < 10'000; ++attempt) {
    const uint64_t record =
        ScrambleRank(zipfian_.Next(kScrambledRanks, random)) % places;
    if (record < all) return record;
  }
  return random->Below(all);  // hardly any of the places has a record yet
}

uint64_t KeyChooser::NextOfHotspot(Random* random) const {
  const auto hot = static_cast<uint64_t>(static_cast<double>(spec_.keys) *
                                         spec_.hotspot_keys);
  const bool in_hot_set =
      hot == spec_.keys ||
      (hot > 0 && random->Fraction() < spec_.hotspot_operations);
  return in_hot_set ? random->Below(hot)
                    : hot + random->Below(spec_.keys - hot);
}

// Inverts the distribution that is cut off at `all`, which equals drawing again
// until the record exists.
uint64_t KeyChooser::NextAge(uint64_t all, Random* random) const {
  const double rate =
      -std::log1p(-spec_.exponential_operations) /
      (spec_.exponential_keys * static_cast<double>(spec_.keys));
  const double mass = -std::expm1(-rate * static_cast<double>(all));
  const double age = -std::log1p(-mass * random->Fraction()) / rate;
  return std::min(all - 1, static_cast<uint64_t>(age));
}

}  // namespace strata::bench
