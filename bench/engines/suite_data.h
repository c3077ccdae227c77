#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace strata::bench {

// The text that values are cut from: JSON records, or bytes of which
// compression can remove the part `compressibility`.
std::string MakeValuePool(uint64_t bytes, std::optional<double> compressibility,
                          uint64_t seed);

struct DataShape {
  uint64_t keys = 1;
  uint64_t key_bytes = 16;
  uint64_t value_bytes = 100;
  // Keys are names of Kubernetes pods, of 100 bytes. At most 100 million.
  bool pod_names = false;
  bool shuffled = true;  // otherwise they are written in key order
};

// The contents of one store of the workload "embedded". A key's `number` is its
// place in key order, and its `position` that in the order of writing. Unlike
// Dataset it copies no value, and a writer reads its memory sequentially.
// Immutable.
class SuiteData {
 public:
  // REQUIRES: `pool` outlives this object, and has room for two values
  SuiteData(const DataShape& shape, std::string_view pool, uint64_t seed);

  const DataShape& shape() const { return shape_; }
  uint64_t keys() const { return shape_.keys; }
  uint64_t NumberAt(uint64_t position) const { return numbers_[position]; }

  void MakeKey(uint64_t number, std::string* key) const;
  std::string_view ValueAt(uint64_t position, uint32_t version) const;
  std::string_view ValueOf(uint64_t number, uint32_t version) const {
    return ValueAt(positions_[number], version);
  }

 private:
  const DataShape shape_;
  const std::string_view pool_;
  std::vector<uint32_t> numbers_;    // by position
  std::vector<uint32_t> positions_;  // by number
};

}  // namespace strata::bench
