#include "base/posix/namespaces.h"

#include <sys/stat.h>
#include <sys/utsname.h>

#include <chrono>
#include <fstream>

#include "base/host/descriptors.h"

namespace strata {

uint64_t PidNamespace() {
  struct stat link = {};
  return stat("/proc/self/ns/pid", &link) == 0 ? link.st_ino : 0;
}

std::string HostName() {
  utsname names = {};
  return uname(&names) == 0 ? names.nodename : "";
}

Duration MonotonicOffset() {
  const StandardDescriptorGuard guard;
  std::ifstream offsets("/proc/self/timens_offsets");
  std::string clock;
  int64_t seconds = 0;
  int64_t nanoseconds = 0;
  while (offsets >> clock >> seconds >> nanoseconds) {
    if (clock != "monotonic") continue;
    return std::chrono::seconds(seconds) + Duration(nanoseconds);
  }
  return Duration::zero();
}

}  // namespace strata
