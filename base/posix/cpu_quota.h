#pragma once

#include <string>

namespace strata {

// The number of cores that the process can keep busy: those it may run on, or
// the CPU quota of its control groups, rounded up, if that is less. At least 1.
// `root` is put before the paths of the kernel's files.
int UsableCores(const std::string& root = "");

}  // namespace strata
