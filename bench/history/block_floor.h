#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "bench/history/model.h"

namespace strata::bench {

// The least that a first read costs where versions share their bytes: the CPU
// seconds to verify and decompress one block of 32, at a known place of a newly
// mapped file. The file is as large as the whole history in such blocks, and is
// created at `path`.
StatusOr<double> BlockFloor(HistoryModel* model, const std::string& path,
                            uint64_t seed);

}  // namespace strata::bench
