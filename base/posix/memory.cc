#include "base/memory.h"

#include <sys/mman.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <limits>
#include <sstream>
#include <string>

#include "base/host/descriptors.h"

namespace strata {
namespace {

constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();

std::string TextOf(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

uint64_t MeminfoBytes(std::string_view meminfo, std::string_view name) {
  const size_t at = meminfo.find(name);
  if (at == std::string_view::npos) return 0;
  meminfo.remove_prefix(at + name.size());
  meminfo.remove_prefix(
      std::min(meminfo.find_first_not_of(' '), meminfo.size()));
  uint64_t kib = 0;
  std::from_chars(meminfo.data(), meminfo.data() + meminfo.size(), kib);
  return kib << 10;
}

bool ListHas(const std::string& list, const std::string& item) {
  return ("," + list + ",").find("," + item + ",") != std::string::npos;
}

// The lowest limit of some control groups, and the least that one leaves free.
struct GroupMemory {
  uint64_t limit = kNoLimit;
  uint64_t free = kNoLimit;
};

// Adds the group in `folder`. Each version has only its own files and names.
void AddGroup(const std::string& folder, GroupMemory* memory) {
  uint64_t limit = kNoLimit;
  uint64_t value = 0;
  // Above memory.high the kernel throttles the process until it stalls.
  for (const char* name :
       {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    std::ifstream file(folder + name);
    if (file >> value) limit = std::min(limit, value);  // "max" is not a number
  }
  uint64_t in_use = 0;  // not reclaimable
  std::ifstream stat(folder + "/memory.stat");
  for (std::string name; stat >> name >> value;) {
    if (name == "anon" || name == "total_rss") in_use = value;
    // Includes the groups above, which a container cannot see.
    if (name == "hierarchical_memory_limit") limit = std::min(limit, value);
  }
  if (limit == kNoLimit) return;
  memory->limit = std::min(memory->limit, limit);
  memory->free = std::min(memory->free, limit - std::min(limit, in_use));
}

// Where a hierarchy is mounted, and which of its groups is at the top there.
struct GroupMount {
  std::string point;
  std::string group = "/";
};

// A line of mountinfo: "36 25 0:30 GROUP POINT rw ... - TYPE SOURCE OPTIONS".
GroupMount FindGroupMount(const std::string& root, bool v2) {
  const std::string usual = v2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
  GroupMount found{.point = usual};
  bool found_usual = false;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream words(line);
    GroupMount mount;
    std::string word, type, options;
    words >> word >> word >> word >> mount.group >> mount.point;
    while (words >> word && word != "-") {
    }
    words >> type >> word >> options;
    const bool fits =
        v2 ? type == "cgroup2" : type == "cgroup" && ListHas(options, "memory");
    if (!fits || (found_usual && mount.point != usual)) continue;
    found_usual = mount.point == usual;
    found = mount;
  }
  return found;
}

// Adds the group at `path` and those above it, as far as they are visible.
void AddGroups(const std::string& root, bool v2, std::string path,
               GroupMemory* memory) {
  const GroupMount mount = FindGroupMount(root, v2);
  if ((path + "/").starts_with(mount.group + "/")) {
    path.erase(0, mount.group.size());
  }
  const std::string top = root + mount.point;
  AddGroup(top, memory);
  while (path.size() > 1 && path.front() == '/') {
    AddGroup(top + path, memory);
    path.resize(path.rfind('/'));
  }
}

GroupMemory ReadGroups(const std::string& root) {
  std::ifstream groups(root + "/proc/self/cgroup");
  GroupMemory memory;
  // "4:memory:/system.slice/strata.service" in v1, "0::/..." in v2.
  for (std::string line; std::getline(groups, line);) {
    const size_t names = line.find(':') + 1;
    const size_t path = line.find(':', names);
    if (names == 0 || path == line.npos) continue;
    const std::string controllers = line.substr(names, path - names);
    if (controllers.empty() || ListHas(controllers, "memory")) {
      AddGroups(root, /*v2=*/controllers.empty(), line.substr(path + 1),
                &memory);
    }
  }
  return memory;
}

}  // namespace

void FreeLargeBuffer::operator()(char* bytes) const {
  if (mapped == 0) return std::free(bytes);
  munmap(bytes, mapped);
}

// aligned_alloc would keep the bytes that it skips, which count against a limit
// of the process.
LargeBuffer NewLargeBuffer(size_t size) {
  if (size < kHugePageBytes) {
    return LargeBuffer(
        static_cast<char*>(std::malloc(std::max<size_t>(size, 1))));
  }
  size = (size + kHugePageBytes - 1) / kHugePageBytes * kHugePageBytes;
  void* const mapped =
      mmap(nullptr, size + kHugePageBytes, PROT_READ | PROT_WRITE,
           MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return nullptr;
  const size_t skipped = -reinterpret_cast<uintptr_t>(mapped) % kHugePageBytes;
  char* const bytes = static_cast<char*>(mapped) + skipped;
  if (skipped > 0) munmap(mapped, skipped);
  munmap(bytes + size, kHugePageBytes - skipped);
  madvise(bytes, size, MADV_HUGEPAGE);
  return {bytes, {.mapped = size}};
}

uint64_t AvailableMemoryBytes(const std::string& root) {
  const StandardDescriptorGuard guard;
  const uint64_t total =
      MeminfoBytes(TextOf(root + "/proc/meminfo"), "MemTotal:");
  const uint64_t limit = ReadGroups(root).limit;
  if (total > 0) return std::min(total, limit);
  // Version 1 writes "no limit" as nearly 2^63.
  return limit < kNoLimit / 4 ? limit : 0;
}

uint64_t FreeMemoryBytes(const std::string& root) {
  const StandardDescriptorGuard guard;
  return std::min(ParseAvailableMemory(TextOf(root + "/proc/meminfo")),
                  ReadGroups(root).free);
}

uint64_t ObtainableMemoryBytes(const std::string& root) {
  const StandardDescriptorGuard guard;
  const std::string meminfo = TextOf(root + "/proc/meminfo");
  return std::min(
      ParseAvailableMemory(meminfo) + MeminfoBytes(meminfo, "SwapFree:"),
      ReadGroups(root).free);
}

uint64_t ParseAvailableMemory(std::string_view meminfo) {
  return MeminfoBytes(meminfo, "MemAvailable:");
}

}  // namespace strata
