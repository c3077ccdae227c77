#ifndef STRATA_RECIPES_PIECES_H_
#define STRATA_RECIPES_PIECES_H_

// Kept for existing programs. New code includes <strata/pieces.h>.
#include "recipes/keys.h"
#include "strata.h"
#include "strata/pieces.h"

#endif  // STRATA_RECIPES_PIECES_H_
