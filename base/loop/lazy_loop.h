#pragma once

#include <memory>
#include <string>

#include "base/loop.h"

namespace strata {

// Like NewThreadedLoop, but the thread starts with the first Post or After. It
// inherits the priority of that caller.
std::unique_ptr<Loop> NewLazyLoop(const std::string& name);

}  // namespace strata
