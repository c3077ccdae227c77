#pragma once

#include <cstdint>
#include <string>

#include "base/posix/shared_file.h"
#include "library/shared/state.h"

// Names the holders of the state file's locks, for errors. Thread-safe.
namespace strata::embed::shared {

// Records where this process runs. REQUIRES: it holds `lock`, and `memory` has
// this version's layout
void SignLock(SharedMemory* memory, uint32_t lock);

// "process 4711", and its container if that is another. Empty if no other
// participant holds `lock`.
StatusOr<std::string> NameHolder(const SharedFile& file,
                                 const SharedMemory& memory, uint32_t lock);

}  // namespace strata::embed::shared
