#pragma once

#include <memory>

#include "base/env.h"

namespace strata {

// An Env whose files are anonymous memory (memfd_create), for one store. The
// memory of a file is freed when it is truncated, or removed and closed. Paths
// are compared as text, and locks always succeed. Thread-safe.
std::unique_ptr<Env> NewMemoryEnv();

}  // namespace strata
