#pragma once

#include <string>

#include "base/status.h"

namespace strata::bench {

struct FileSystem {
  std::string description = {};  // "ext4", or "overlay in memory"
  bool persistent = false;       // synced data survives a reboot
};

// Whether Linux keeps a synced file in `directory` in memory when it is told to
// drop it, which shows that there is no disk behind it. Writes a small file.
StatusOr<bool> StaysInMemory(const std::string& directory);

// An overlay is judged by its behavior, because a container cannot see the
// directories that it consists of.
StatusOr<FileSystem> InspectFileSystem(const std::string& directory);

}  // namespace strata::bench
