#ifndef STRATA_BENCH_KV_WORKLOADS_H_
#define STRATA_BENCH_KV_WORKLOADS_H_

#include <cstdint>
#include <string>
#include <vector>

namespace strata::bench {

struct KvSizes {
  uint64_t num = 0;         // keys
  uint64_t reads = 0;       // 0: half of `num`, at most 500,000
  uint64_t key_bytes = 16;  // at least 12
  uint64_t value_bytes = 100;
  uint64_t batch = 100;  // puts in one write
  uint64_t seed = 1;
};

// One cell of the table.
struct KvResult {
  std::string workload = {};
  std::string title = {};  // of its row, with the unit
  double value = 0;
  // The process's CPU time in the same unit; 0 if `value` is not a time.
  double cpu = 0;
};

// Runs all workloads on one store of kv_store.h, from one thread, and returns
// them in the order of the table. Every key and value that is read is compared
// with what was written; a difference ends the program. `directory` is emptied
// before and removed afterwards.
std::vector<KvResult> RunKvWorkloads(const std::string& store,
                                     const std::string& directory,
                                     const KvSizes& sizes);

// The method, in a few lines to print with the table.
std::string DescribeKvWorkloads(const KvSizes& sizes);

}  // namespace strata::bench

#endif  // STRATA_BENCH_KV_WORKLOADS_H_
