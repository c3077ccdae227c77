#ifndef STRATA_STRATA_VERSION_H_
#define STRATA_STRATA_VERSION_H_

// Kept for existing programs. New code includes <strata/version.h>.
#include "strata/version.h"

#endif  // STRATA_STRATA_VERSION_H_
