#pragma once

#include <functional>

#include "base/status.h"

namespace strata {

// Runs `function` on a detached thread. Meant for calls that may block for long
// and cannot be cancelled (a name lookup), and for destroying a loop from
// within that loop. The function must own or share everything it uses.
void RunDetached(std::function<void()> function);
// Returns an error instead of throwing if no thread can be started.
Status TryRunDetached(std::function<void()> function);

}  // namespace strata
