#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace strata {

// Locks the open file `descriptor` as File::Lock() says; `path` is for the
// error. Thread-safe.
Status LockDescriptor(int descriptor, const std::string& path);
// Only the flock(2) of that lock.
Status LockWholeDescriptor(int descriptor, const std::string& path,
                           bool exclusive);

// The methods of File for readers. A read mark is a shared lock on one byte far
// beyond the end of any file, in a range that only LockDescriptor covers.
Status LockDescriptorAllowingReaders(int descriptor, const std::string& path,
                                     bool shares_whole);
Status AddDescriptorMark(int descriptor, const std::string& path,
                         uint64_t mark);
StatusOr<std::vector<uint64_t>> ListDescriptorMarks(int descriptor,
                                                    const std::string& path);
StatusOr<bool> DescriptorHasWriter(int descriptor, const std::string& path);

}  // namespace strata
