#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "bench/commands/context.h"
#include "bench/commands/workload_flags.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"

namespace strata::bench {

// Whether one of these arguments of `sweep` names a workload of
// option_workloads.h. A file of that name is a workload file instead.
bool NamesOptionWorkload(const std::vector<std::string>& arguments);

// Returns NotFound with a hint if one of the arguments is not a file, and
// resembles the name of an option's workload. Call it if no argument has named
// such a workload.
Status CheckForMisspelledOption(const std::vector<std::string>& arguments);

// Runs the workloads that the arguments name, on the records of the file `data`
// or, if that is empty, on generated ones. The report's conclusions advise
// which options to set.
StatusOr<Report> SweepOptions(const Context& context,
                              const WorkloadFlags& flags,
                              const std::string& data,
                              const RecordFields& fields);

}  // namespace strata::bench
