#ifndef STRATA_RPC_CLIENT_OPTIONS_H_
#define STRATA_RPC_CLIENT_OPTIONS_H_

// Kept for existing programs. New code includes <strata/client_options.h>.
#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "strata/client_options.h"

#endif  // STRATA_RPC_CLIENT_OPTIONS_H_
