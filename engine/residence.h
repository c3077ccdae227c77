#pragma once

#include <cstdint>

#include "base/memory.h"
#include "strata/storage_options.h"

namespace strata::engine {

// Says whether a store's mapped files are loaded into memory in advance, and
// whether they are locked there. A read may use the database file or any index
// file, so the setting applies to all of them.
struct Residence {
  static Residence Of(const BtreeOptions& options) {
    return {options.mmap_populate, options.mlock};
  }
  bool Populates(uint64_t file_bytes) const {
    return populate == MmapPopulate::kOn ||
           (populate == MmapPopulate::kAuto &&
            file_bytes <= FreeMemoryBytes() / 2);
  }

  MmapPopulate populate = MmapPopulate::kOff;
  bool lock = false;
};

}  // namespace strata::engine
