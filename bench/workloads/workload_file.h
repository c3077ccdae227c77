#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// "1000000", "1,000,000", "1_000_000", "1e6", "1M" or "1000k".
StatusOr<uint64_t> ParseCount(std::string_view text);

// "0.5" or "50%". With `any_scale`, a bare number may be above 1.
StatusOr<double> ParseFraction(const std::string& text, bool any_scale);

// Sets one field by its name in a workload file, such as "value-size".
Status SetWorkloadField(const std::string& field, const std::string& value,
                        WorkloadSpec* spec);

// Parses YAML, JSON or a property file of YCSB; docs/stratabench.md lists the
// settings. `name` is used unless the file has its own. Errors quote the line.
// The caller validates the result.
StatusOr<WorkloadSpec> ParseWorkloadFile(std::string_view bytes,
                                         const std::string& name);

}  // namespace strata::bench
