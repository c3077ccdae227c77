#pragma once

#include "strata/status.h"

namespace strata::postgres {

// Must have succeeded before any function of libpq is called. It always does in
// a program that links libpq. With //plugins/postgres:lazy it loads libpq, or
// returns FailedPrecondition and says what to install. Thread-safe.
Status LoadLibpq();

}  // namespace strata::postgres
