#ifndef STRATA_STRATA_H_
#define STRATA_STRATA_H_

// Kept for existing programs. New code includes <strata/db.h>.
#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backends/backend_dir.h"
#include "engine/btree_options.h"
#include "engine/key_value.h"
#include "engine/level.h"
#include "engine/requests.h"
#include "engine/scrub.h"
#include "engine/store/store.h"
#include "engine/watch/watch_hub.h"
#include "server/durability.h"
#include "strata/db.h"
#include "strata_version.h"

#endif  // STRATA_STRATA_H_
