#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/workloads/distributions.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The bytes of keys and values. A key is its number in decimal, padded with
// zeros. A value is a function of its key's number and a version, so a reader
// can tell which write it came from. Immutable.
//
// With hashed inserts, the numbers form layers of spec.keys each. The first is
// the load. A key of a later layer is that of the first with a suffix, so it
// sorts between two loaded keys. With 100 keys, number 207 is "007:a2".
class Dataset {
 public:
  // REQUIRES: `spec` is valid
  Dataset(const WorkloadSpec& spec, uint64_t seed);

  // The number of the key that is the `record`-th to be inserted.
  uint32_t NumberOfRecord(uint64_t record) const;
  // The layers that the numbers below `end` are in. Without hashed inserts, 1.
  uint64_t LayersBelow(uint64_t end) const {
    return (end - 1) / layer_size_ + 1;
  }
  // A key's position in sorted order, among the keys of the first `layers`, and
  // its inverse.
  uint64_t PositionOf(uint64_t number, uint64_t layers) const {
    return number % layer_size_ * layers + number / layer_size_;
  }
  uint64_t NumberAt(uint64_t position, uint64_t layers) const {
    return position % layers * layer_size_ + position / layers;
  }
  // The position after all keys of the first `records`.
  uint64_t EndPosition(uint64_t records, uint64_t layers) const {
    return hashed_ ? layer_size_ * layers : records;
  }
  uint64_t mean_value_bytes() const;

  void MakeKey(uint32_t number, std::string* key) const;
  void MakeValue(uint32_t number, uint32_t version, std::string* value) const;

  // The inverses. They return nullopt for any other bytes.
  std::optional<uint32_t> NumberOf(std::string_view key) const;
  std::optional<uint32_t> VersionOf(uint32_t number,
                                    std::string_view value) const;

 private:
  std::string_view Body(uint32_t number, uint32_t version) const;

  const uint64_t capacity_;
  const uint64_t key_bytes_;
  const bool hashed_;
  const uint64_t layer_size_;
  const Permutation scatter_;
  std::vector<uint32_t> value_sizes_;  // a sample of their distribution
  std::string pool_;                   // values are cut from it
};

}  // namespace strata::bench
