#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// Fails, with the reason, unless `parent` is the directory of a cgroup (v1 or
// v2) in which this process may create one with a memory limit.
Status CheckMemoryCgroup(const std::string& parent);

// A new cgroup with a memory limit. Its destructor removes it, which requires
// that its processes have ended.
class MemoryCgroup {
 public:
  static StatusOr<std::unique_ptr<MemoryCgroup>> Create(
      const std::string& parent, uint64_t limit_bytes);
  ~MemoryCgroup();
  MemoryCgroup(const MemoryCgroup&) = delete;
  MemoryCgroup& operator=(const MemoryCgroup&) = delete;

  // Moves this process into it. Returns false and sets errno on failure. Safe
  // between fork and exec.
  bool Join() const;

 private:
  explicit MemoryCgroup(const std::string& path)
      : path_(path), processes_(path + "/cgroup.procs") {}

  const std::string path_;
  const std::string processes_;
};

// Like RunInChild, but in a new cgroup below `parent`, which is removed
// afterwards. The limit includes the page cache that the child fills, and
// excludes the memory that it inherits.
StatusOr<std::string> RunWithMemoryLimit(
    const std::string& parent, uint64_t limit_bytes,
    const std::function<StatusOr<std::string>()>& work, const Monitor& monitor);

}  // namespace strata::bench
