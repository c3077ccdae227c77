#pragma once

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"

namespace strata {

// Like ReadFile, but `path` may also be a pipe, as in `--cacert <(command)`. A
// pipe can be read only once, so later calls return the same content.
// Thread-safe.
StatusOr<std::string> ReadFileOrPipe(Env* env, const std::string& path,
                                     uint64_t max_bytes);

}  // namespace strata
