#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "bench/workloads/properties.h"
#include "bench/workloads/spec.h"
#include "cmd/common/yaml.h"

namespace strata::bench {

// Whether this is a property of YCSB's client or CoreWorkload that shapes the
// load. A file with one of them is a file of YCSB.
bool IsYcsbProperty(const std::string& name);

// Applies YCSB's properties to `spec`, which supplies the defaults. Of two
// entries with one name the last counts. An entry that has no meaning here adds
// a warning. Errors quote the line of `file`.
Status ApplyYcsbProperties(const text::YamlFile& file,
                           const std::vector<FileEntry>& entries,
                           WorkloadSpec* spec);

}  // namespace strata::bench
