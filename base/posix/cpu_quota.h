#ifndef STRATA_BASE_POSIX_CPU_QUOTA_H_
#define STRATA_BASE_POSIX_CPU_QUOTA_H_

#include <string>

namespace strata {

// The number of cores that the process can keep busy: those it may run on, or
// the CPU quota of its control groups, rounded up, if that is less. At least 1.
// `root` is put before the paths of the kernel's files.
int UsableCores(const std::string& root = "");

}  // namespace strata

#endif  // STRATA_BASE_POSIX_CPU_QUOTA_H_
