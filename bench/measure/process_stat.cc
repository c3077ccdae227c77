#include "bench/measure/process_stat.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/time.h>
#include <sys/utsname.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "base/format.h"

namespace strata::bench {
namespace {

std::string TextIn(const std::string& file, const std::string& name) {
  std::ifstream in(file);
  std::string line;
  while (std::getline(in, line)) {
    const size_t colon = line.find(": ");
    if (line.starts_with(name) && colon != std::string::npos) {
      return line.substr(colon + 2);
    }
  }
  return "unknown processor";
}

}  // namespace

uint64_t ProcNumber(int pid, const char* file, const std::string& label) {
  const std::string process =
      pid == kThisProcess ? "self" : std::to_string(pid);
  std::ifstream in("/proc/" + process + "/" + file);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with(label)) {
      return std::strtoull(line.c_str() + label.size(), nullptr, 10);
    }
  }
  return 0;
}

ProcessStat ReadProcessStat() {
  constexpr uint64_t kKilobyte = 1024;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) +
           static_cast<double>(time.tv_usec) / 1e6;
  };
  return {.cpu_seconds = seconds(usage.ru_utime) + seconds(usage.ru_stime),
          .written_bytes = ProcNumber(kThisProcess, "io", "write_bytes:"),
          .rss_anon_bytes =
              ProcNumber(kThisProcess, "status", "RssAnon:") * kKilobyte,
          .rss_file_bytes =
              ProcNumber(kThisProcess, "status", "RssFile:") * kKilobyte};
}

bool SyncFileSystem(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const bool synced = syncfs(descriptor) == 0;
  close(descriptor);
  return synced;
}

std::optional<uint64_t> DeviceWrittenBytes(const std::string& path, bool sync) {
  constexpr int kWrittenSectorsField = 7;
  constexpr uint64_t kSectorBytes = 512;
  struct stat status = {};
  if (stat(path.c_str(), &status) != 0 || (sync && !SyncFileSystem(path)))
    return std::nullopt;
  std::ifstream in("/sys/dev/block/" + std::to_string(major(status.st_dev)) +
                   ":" + std::to_string(minor(status.st_dev)) + "/stat");
  uint64_t sectors = 0;
  for (int field = 0; field < kWrittenSectorsField; ++field) in >> sectors;
  if (!in) return std::nullopt;
  return sectors * kSectorBytes;
}

WrittenBytes CountWrittenBytes(const std::string& path, bool sync) {
  const std::optional<uint64_t> device = DeviceWrittenBytes(path, sync);
  return {device ? *device : ReadProcessStat().written_bytes,
          device.has_value()};
}

void ReclaimMappedFiles(const std::string& directory) {
  std::error_code error;
  const std::string inside =
      std::filesystem::canonical(directory, error).string() + "/";
  std::ifstream maps("/proc/self/maps");
  for (std::string line; !error && std::getline(maps, line);) {
    if (!line.contains(inside)) continue;
    char* dash = nullptr;
    const uintptr_t begin = std::strtoull(line.c_str(), &dash, 16);
    const uintptr_t end = std::strtoull(dash + 1, nullptr, 16);
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    madvise(reinterpret_cast<void*>(begin), end - begin, MADV_PAGEOUT);
  }
}

bool CanLockMemory(uint64_t bytes) {
  void* const memory = mmap(nullptr, bytes, PROT_READ,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return false;
  const bool locked = mlock2(memory, bytes, MLOCK_ONFAULT) == 0;
  munmap(memory, bytes);
  return locked;
}

uint64_t AllocatedBytes(const std::string& directory) {
  constexpr uint64_t kBlockBytes = 512;
  uint64_t bytes = 0;
  std::error_code gone;
  for (std::filesystem::recursive_directory_iterator at(directory, gone), end;
       at != end; at.increment(gone)) {
    struct stat file = {};
    if (lstat(at->path().c_str(), &file) == 0) {
      bytes += static_cast<uint64_t>(file.st_blocks) * kBlockBytes;
    }
  }
  return bytes;
}

Mount MountOf(const std::string& path) {
  std::error_code error;
  const std::string inside =
      std::filesystem::canonical(path, error).string() + "/";
  std::ifstream mounts("/proc/self/mounts");
  Mount found;
  size_t longest = 0;
  for (std::string line; !error && std::getline(mounts, line);) {
    std::string device, point, type, options;
    std::istringstream(line) >> device >> point >> type >> options;
    for (size_t at = 0; (at = point.find("\\040", at)) != std::string::npos;) {
      point.replace(at, 4, " ");
    }
    if (point != "/") point += "/";
    if (!inside.starts_with(point) || point.size() < longest) continue;
    longest = point.size();
    found = {type, options};
  }
  return found;
}

std::string DescribeMachine() {
  utsname name{};
  uname(&name);
  double load = 0;
  getloadavg(&load, 1);
  return Format("{}, {} cores, Linux {}, load {}",
                TextIn("/proc/cpuinfo", "model name"),
                std::thread::hardware_concurrency(), name.release,
                std::to_string(load).substr(0, 4));
}

}  // namespace strata::bench
