#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "strata/repair.h"

namespace strata::node::repair {

// Return the report as JSON: ReportSummary has only the counts, and WholeReport
// also the lists. `directory` is that of the new store.
nlohmann::ordered_json ReportSummary(const std::string& directory,
                                     const RepairReport& report);
nlohmann::ordered_json WholeReport(const std::string& directory,
                                   const RepairReport& report);

// Writes the report into the new store's directory. That store is already
// installed, so a failure only adds a warning to `report`.
void SaveReport(Env* env, const std::string& directory, RepairReport* report);

}  // namespace strata::node::repair
