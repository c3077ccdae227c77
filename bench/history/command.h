#pragma once

#include "bench/commands/run.h"

namespace strata::bench {

// Adds the workload `history`.
RunExtension WithHistoryWorkload(RunExtension extension);

}  // namespace strata::bench
