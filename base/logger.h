#ifndef STRATA_BASE_LOGGER_H_
#define STRATA_BASE_LOGGER_H_

#include "base/status.h"
#include "strata/logger.h"

#endif  // STRATA_BASE_LOGGER_H_
