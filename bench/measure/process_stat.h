#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace strata::bench {

inline constexpr int kThisProcess = -1;
// The number after `label` in /proc/PID/`file`; 0 if there is none.
uint64_t ProcNumber(int pid, const char* file, const std::string& label);

// The resource usage of this process.
struct ProcessStat {
  double cpu_seconds = 0;       // of all threads, in and out of the kernel
  uint64_t written_bytes = 0;   // made dirty or written past the page cache
  uint64_t rss_anon_bytes = 0;  // private memory
  uint64_t rss_file_bytes = 0;  // pages of mapped files, shared with the cache
};
ProcessStat ReadProcessStat();

// Has the kernel reclaim this process's mapped pages of the files below
// `directory`, as it does when memory is short. Locked pages stay.
void ReclaimMappedFiles(const std::string& directory);

// Whether `ulimit -l`, or a privilege, lets this process lock that much.
bool CanLockMemory(uint64_t bytes);

// The space that the files below `directory` occupy on the disk.
uint64_t AllocatedBytes(const std::string& directory);

// Writes what the file system of `path` has cached. False if that fails.
bool SyncFileSystem(const std::string& path);

// The bytes that all processes have written to the block device of `path`. With
// `sync`, that includes what its file system has cached. Nullopt if it has no
// single device.
std::optional<uint64_t> DeviceWrittenBytes(const std::string& path,
                                           bool sync = true);

// The bytes written according to the block device or, if there is no single
// device, according to ProcessStat::written_bytes. The latter counts a small
// write as a whole folio of the page cache, which may be megabytes. So results
// that are not `of_device` must go through LeaveWritesUnjudged, which keeps
// them from being ranked.
struct WrittenBytes {
  uint64_t bytes = 0;
  bool of_device = false;
};
WrittenBytes CountWrittenBytes(const std::string& path, bool sync = true);

struct Mount {
  std::string type = "unknown";  // "ext4"
  std::string options = {};      // "rw,noatime"
};
// The mount that contains `path`.
Mount MountOf(const std::string& path);

// "AMD EPYC ..., 2 cores, Linux 6.1.0, load 0.5"
std::string DescribeMachine();

}  // namespace strata::bench
