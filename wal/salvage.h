#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "base/status.h"
#include "wal/format.h"
#include "wal/log_files.h"

namespace strata::wal {

using VisitSalvaged = std::function<Status(const StatusOr<Record>&)>;

// Visits the intact records of `files.names[segment]`, which may have any
// contents, and a DataLoss for each stretch of damage. After damage, reading
// resumes at the next record that is known to belong to this log. If the
// segment ends with what looks like a torn write, describes that in `torn_end`.
// Holds the whole segment in memory.
Status SalvageSegment(const LogFiles& files, size_t segment,
                      const VisitSalvaged& visit,
                      std::string* torn_end = nullptr);

}  // namespace strata::wal
