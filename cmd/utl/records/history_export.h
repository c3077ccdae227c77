#pragma once

#include <string>

#include "base/status.h"
#include "cmd/utl/common/context.h"
#include "strata/db.h"

namespace strata::utl {

// `db export --history`. docs/records-reference.md has the format.
Status ExportHistory(const Context& context, Db* db, const std::string& prefix);

}  // namespace strata::utl
