#ifndef STRATA_BENCH_WORKLOADS_DATASET_H_
#define STRATA_BENCH_WORKLOADS_DATASET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "bench/workloads/spec.h"

namespace strata::bench {

// The bytes of keys and values. A key is its number in decimal, padded with
// zeros. A value is a function of its key's number and a version, so a reader
// can tell which write it came from. Immutable.
class Dataset {
 public:
  // REQUIRES: `spec` is valid
  Dataset(const WorkloadSpec& spec, uint64_t seed);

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
  const uint64_t value_bytes_;
  std::string pool_;  // values are cut from it
};

}  // namespace strata::bench

#endif  // STRATA_BENCH_WORKLOADS_DATASET_H_
