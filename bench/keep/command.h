#pragma once

#include "bench/commands/run.h"

namespace strata::bench {

// Adds the workloads `keep-reads`, `keep-pods`, `keep-year` and `revert`.
RunExtension WithKeepWorkloads(RunExtension extension);

}  // namespace strata::bench
