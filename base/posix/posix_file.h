#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/env.h"

namespace strata {

// A File on an open descriptor, which it owns and closes. For `shares_whole`
// see DirectoryEnv::ShareWholeFileLocks.
std::unique_ptr<File> NewPosixFile(std::string path, int descriptor,
                                   bool shares_whole = false);

// The descriptor of `file`, if NewPosixFile has made it.
std::optional<int> PosixDescriptor(const File& file);

}  // namespace strata
