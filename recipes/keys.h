#ifndef STRATA_RECIPES_KEYS_H_
#define STRATA_RECIPES_KEYS_H_

// Kept for existing programs. New code includes <strata/keys.h>.
#include "base/strings.h"
#include "engine/requests.h"
#include "strata/keys.h"

#endif  // STRATA_RECIPES_KEYS_H_
