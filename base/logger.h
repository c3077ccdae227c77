#pragma once

#include "base/status.h"
#include "strata/logger.h"
