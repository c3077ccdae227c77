#ifndef STRATA_ENGINE_BTREE_OPTIONS_H_
#define STRATA_ENGINE_BTREE_OPTIONS_H_

// Kept for existing programs. New code includes <strata/storage_options.h>.
#include "strata/storage_options.h"

#endif  // STRATA_ENGINE_BTREE_OPTIONS_H_
