#include "bench/measure/memory_limit.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>

#include "bench/measure/child_process.h"

namespace strata::bench {
namespace {

// The file that holds the limit in a child of `parent`.
StatusOr<std::string> LimitFileBelow(const std::string& parent) {
  if (access(parent.c_str(), W_OK) != 0) {
    return ErrnoError("cannot create a cgroup in " + parent, errno);
  }
  std::string v1 = "/memory.limit_in_bytes";
  if (access((parent + v1).c_str(), F_OK) == 0) return v1;
  std::ifstream controllers(parent + "/cgroup.subtree_control");
  for (std::string name; controllers >> name;) {
    if (name == "memory") return std::string("/memory.max");
  }
  return FailedPreconditionError(
      parent + " is not a cgroup whose children have the memory controller");
}

Status WriteControl(const std::string& path, uint64_t value) {
  std::ofstream file(path);
  file << value;
  file.close();
  return file.good() ? Status::Ok() : ErrnoError("cannot write " + path, errno);
}

}  // namespace

Status CheckMemoryCgroup(const std::string& parent) {
  return LimitFileBelow(parent).status();
}

StatusOr<std::string> RunWithMemoryLimit(
    const std::string& parent, uint64_t limit_bytes,
    const std::function<StatusOr<std::string>()>& work,
    const Monitor& monitor) {
  ASSIGN_OR_RETURN(const std::string limit_file, LimitFileBelow(parent));
  std::string group = parent + "/stratabench-XXXXXX";
  if (mkdtemp(group.data()) == nullptr) {
    return ErrnoError("cannot create a cgroup in " + parent, errno);
  }
  const auto limited = [&]() -> StatusOr<std::string> {
    RETURN_IF_ERROR(WriteControl(group + limit_file, limit_bytes));
    RETURN_IF_ERROR(WriteControl(group + "/cgroup.procs", getpid()));
    return work();
  };
  StatusOr<std::string> result = RunInChild(limited, monitor);
  rmdir(group.c_str());
  return result;
}

}  // namespace strata::bench
