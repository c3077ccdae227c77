#pragma once

#include <memory>

#include "base/loop.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// Adapts an IoThread to a Loop, for code that runs on any loop and has sockets
// on this thread. `thread` outlives the loop. REQUIRES: destroyed on the
// thread, or after all functions given to the loop have been dropped.
std::unique_ptr<Loop> NewIoLoop(IoThread* thread);

}  // namespace strata::rpc
