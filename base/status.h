#ifndef STRATA_BASE_STATUS_H_
#define STRATA_BASE_STATUS_H_

#include "base/check.h"
#include "strata/status.h"

// Short names for Strata's own code. The public headers define neither.
#define RETURN_IF_ERROR STRATA_RETURN_IF_ERROR
#define ASSIGN_OR_RETURN STRATA_ASSIGN_OR_RETURN

#endif  // STRATA_BASE_STATUS_H_
