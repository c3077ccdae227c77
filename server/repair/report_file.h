#ifndef STRATA_SERVER_REPAIR_REPORT_FILE_H_
#define STRATA_SERVER_REPAIR_REPORT_FILE_H_

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "strata/repair.h"

namespace strata::server::repair {

// Without the lists, and with them. `directory` is that of the new store.
nlohmann::ordered_json ReportSummary(const std::string& directory,
                                     const RepairReport& report);
nlohmann::ordered_json WholeReport(const std::string& directory,
                                   const RepairReport& report);

// The store exists by now, so a failure only adds a warning.
void SaveReport(Env* env, const std::string& directory, RepairReport* report);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_REPORT_FILE_H_
