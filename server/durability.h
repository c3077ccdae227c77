#ifndef STRATA_SERVER_DURABILITY_H_
#define STRATA_SERVER_DURABILITY_H_

// Kept for existing programs. New code includes <strata/storage_options.h>.
#include "base/loop.h"
#include "strata/storage_options.h"

#endif  // STRATA_SERVER_DURABILITY_H_
