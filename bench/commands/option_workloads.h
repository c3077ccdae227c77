#pragma once

#include <string>
#include <vector>

#include "bench/measure/result.h"
#include "bench/workloads/records.h"

// For each option of Strata's engine, a workload on which it has an effect, and
// the advice that follows from the results.
namespace strata::bench {

// One value of an option.
struct OptionChoice {
  std::string label = {};  // its column in the table
  std::string engine = "strata";
  std::vector<Setting> tuning = {};
  // How a user sets this value in each interface. All are empty for the
  // default.
  std::string flags = {};  // of stratad
  std::string code = {};   // an assignment to a field of DbOptions
  Setting option = {};     // of C and Python
};

struct OptionWorkload {
  std::string name = {};
  // The measurements to run, as named in the results of --data. The option
  // exists to improve the first of them.
  std::vector<std::string> rows = {};
  std::vector<OptionChoice> choices = {};  // the first is the default
  // When the option is advisable, as text that completes "use it if ...". Empty
  // if only the measured costs speak against the option. An option that has a
  // condition is left out of the recommended settings.
  std::string condition = {};
  bool compacts = true;  // see RecordsRound
};

// The argument that selects the workloads of all options.
inline constexpr char kAllOptions[] = "options";

// Returns the workloads of all options. The values that they try depend on the
// sizes of `records`, but their names do not.
std::vector<OptionWorkload> OptionWorkloads(const Records& records);

// Adds a conclusion for each workload that the report has, and then the
// settings to use, as flags and as code.
void AddAdvice(const std::vector<OptionWorkload>& workloads, Report* report);

}  // namespace strata::bench
