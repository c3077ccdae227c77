#pragma once

#include <cstdint>
#include <ctime>

#include "base/status.h"

// The process's time zone. Any thread.
namespace strata {

// What the local clock shows at `nanos` since 1970.
std::tm LocalFields(int64_t nanos);

// InvalidArgument if the zone's rules are missing. The C library then uses UTC,
// and reports nothing.
Status CheckLocalZone();

}  // namespace strata
