#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/clock.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"

namespace strata::bench {

// One round of one engine on a user's records.
struct RecordsRound {
  std::string engine = {};
  StoreOptions options = {};
  const Records* records = nullptr;
  std::vector<std::string> rows = {};  // bench/README.md defines them
  Duration row_limit = {};             // --duration
  uint64_t seed = 0;
  Monitor* monitor = nullptr;
  bool compacts = true;  // whether the edits discard their history

  bool Wants(const std::string& row) const;
};

struct RecordsRow {
  const char* name;
  const char* unit = "µs";
  Better better = Better::kLower;
};

// The results of a round, by row. Used by one thread.
class RowValues {
 public:
  // A time is in seconds, and a size in bytes.
  void Set(const std::string& row, double value) { values_[row] = value; }
  // Runs `work` in a forked process, and keeps what it sets there. With a
  // `cgroup`, as RunWithMemoryLimit does.
  // REQUIRES: this process has no other thread
  Status SetInChild(const std::function<Status()>& work, const Monitor& monitor,
                    const std::string& cgroup = "", uint64_t limit_bytes = 0);
  // Those of `rows` that were set, in their units.
  std::vector<Metric> Metrics(std::span<const RecordsRow> rows) const;

 private:
  std::map<std::string, double> values_;
};

// The bytes that this process has requested from disks, read-ahead included.
double BytesReadFromDisk();

}  // namespace strata::bench
