#ifndef STRATA_RECIPES_LOCK_H_
#define STRATA_RECIPES_LOCK_H_

// Kept for existing programs. New code includes <strata/lock.h>.
#include "recipes/queue_place.h"
#include "recipes/session.h"
#include "strata/lock.h"

#endif  // STRATA_RECIPES_LOCK_H_
