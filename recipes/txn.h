#ifndef STRATA_RECIPES_TXN_H_
#define STRATA_RECIPES_TXN_H_

// Kept for existing programs. New code includes <strata/txn.h>.
#include "recipes/keys.h"
#include "strata.h"
#include "strata/txn.h"

#endif  // STRATA_RECIPES_TXN_H_
