#ifndef STRATA_RECIPES_PREFIXED_H_
#define STRATA_RECIPES_PREFIXED_H_

// Kept for existing programs. New code includes <strata/prefixed.h>.
#include "strata.h"
#include "strata/prefixed.h"

#endif  // STRATA_RECIPES_PREFIXED_H_
