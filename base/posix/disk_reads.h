#ifndef STRATA_BASE_POSIX_DISK_READS_H_
#define STRATA_BASE_POSIX_DISK_READS_H_

#include <cstdint>

namespace strata {

// The bytes that the calling thread has requested from disks, by reads, page
// faults and read-ahead. Hits in the page cache do not count. Always 0 on a
// kernel without I/O accounting. Costs a system call.
uint64_t ThreadDiskReadBytes();

}  // namespace strata

#endif  // STRATA_BASE_POSIX_DISK_READS_H_
