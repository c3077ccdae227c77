#include "bench/measure/memory_limit.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <fstream>

#include "base/format.h"
#include "bench/measure/child_process.h"

namespace strata::bench {
namespace {

// The file that holds the limit in a child of `parent`.
StatusOr<std::string> LimitFileBelow(const std::string& parent) {
  if (access(parent.c_str(), W_OK) != 0) {
    return ErrnoError(Format("cannot create a cgroup in {}", parent), errno);
  }
  std::string v1 = "/memory.limit_in_bytes";
  if (access((parent + v1).c_str(), F_OK) == 0) return v1;
  std::ifstream controllers(parent + "/cgroup.subtree_control");
  for (std::string name; controllers >> name;) {
    if (name == "memory") return std::string("/memory.max");
  }
  return FailedPreconditionError(Format(
      "{} is not a cgroup whose children have the memory controller", parent));
}

Status WriteControl(const std::string& path, uint64_t value) {
  std::ofstream file(path);
  file << value;
  file.close();
  return file.good() ? Status::Ok()
                     : ErrnoError(Format("cannot write {}", path), errno);
}

}  // namespace

Status CheckMemoryCgroup(const std::string& parent) {
  return LimitFileBelow(parent).status();
}

StatusOr<std::unique_ptr<MemoryCgroup>> MemoryCgroup::Create(
    const std::string& parent, uint64_t limit_bytes) {
  ASSIGN_OR_RETURN(const std::string limit_file, LimitFileBelow(parent));
  std::string path = parent + "/stratabench-XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    return ErrnoError(Format("cannot create a cgroup in {}", parent), errno);
  std::unique_ptr<MemoryCgroup> group(new MemoryCgroup(path));
  RETURN_IF_ERROR(WriteControl(path + limit_file, limit_bytes));
  return group;
}

MemoryCgroup::~MemoryCgroup() { rmdir(path_.c_str()); }

bool MemoryCgroup::Join() const {
  char pid[16];
  const ssize_t size = std::to_chars(pid, pid + sizeof pid, getpid()).ptr - pid;
  const int fd = open(processes_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  const bool joined = write(fd, pid, static_cast<size_t>(size)) == size;
  close(fd);
  return joined;
}

StatusOr<std::string> RunWithMemoryLimit(
    const std::string& parent, uint64_t limit_bytes,
    const std::function<StatusOr<std::string>()>& work,
    const Monitor& monitor) {
  ASSIGN_OR_RETURN(const auto group, MemoryCgroup::Create(parent, limit_bytes));
  const auto limited = [&]() -> StatusOr<std::string> {
    if (group->Join()) return work();
    return ErrnoError(Format("cannot join a cgroup in {}", parent), errno);
  };
  return RunInChild(limited, monitor);
}

}  // namespace strata::bench
