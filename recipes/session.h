#ifndef STRATA_RECIPES_SESSION_H_
#define STRATA_RECIPES_SESSION_H_

// Kept for existing programs. New code includes <strata/session.h>.
#include "base/loop.h"
#include "strata.h"
#include "strata/session.h"

#endif  // STRATA_RECIPES_SESSION_H_
