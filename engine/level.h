#ifndef STRATA_ENGINE_LEVEL_H_
#define STRATA_ENGINE_LEVEL_H_

// Kept for existing programs. New code includes <strata/level.h>.
#include "base/status.h"
#include "strata/level.h"

#endif  // STRATA_ENGINE_LEVEL_H_
