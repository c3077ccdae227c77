#ifndef STRATA_STRATA_CLIENT_H_
#define STRATA_STRATA_CLIENT_H_

// Kept for existing programs. New code includes <strata/client.h>.
#include "rpc/client/options.h"
#include "strata.h"
#include "strata/client.h"

#endif  // STRATA_STRATA_CLIENT_H_
