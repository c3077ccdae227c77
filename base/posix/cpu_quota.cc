#include "base/posix/cpu_quota.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>

namespace strata {
namespace {

// The quota of one group in cores; INT32_MAX if it has none.
int64_t QuotaOfGroup(const std::string& folder) {
  int64_t quota = 0;
  int64_t period = 0;
  // Version 2 has "150000 100000" or "max 100000"; version 1 has two files.
  if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? (quota + period - 1) / period : INT32_MAX;
}

// The least quota of the process's groups and their ancestors.
int64_t QuotaOfGroups(const std::string& root) {
  int64_t cores = INT32_MAX;
  std::ifstream groups(root + "/proc/self/cgroup");
  // "3:cpu,cpuacct:/system.slice/strata.service", or "0::/..." in version 2.
  for (std::string line; std::getline(groups, line);) {
    const size_t names = line.find(':') + 1;
    const size_t end = line.find(':', names);
    if (names == 0 || end == line.npos) continue;
    const std::string controllers = "," + line.substr(names, end - names) + ",";
    if (end > names && controllers.find(",cpu,") == line.npos) continue;
    const std::string top =
        root + "/sys/fs/cgroup" + (end > names ? "/cpu" : "");
    cores = std::min(cores, QuotaOfGroup(top));
    for (std::string path = line.substr(end + 1); path.starts_with('/');
         path.resize(path.rfind('/'))) {
      cores = std::min(cores, QuotaOfGroup(top + path));
    }
  }
  return cores;
}

}  // namespace

int UsableCores(const std::string& root) {
  cpu_set_t allowed;
  // The call fails only on a machine with more cores than the set can hold.
  const int cores = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                        ? CPU_COUNT(&allowed)
                        : CPU_SETSIZE;
  return static_cast<int>(std::min<int64_t>(cores, QuotaOfGroups(root)));
}

}  // namespace strata
