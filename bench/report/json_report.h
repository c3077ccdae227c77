#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "bench/measure/result.h"

namespace strata::bench {

// The format "stratabench 1", which bench/README.md describes.
std::string JsonReport(const Report& report);

// The inverse. Returns InvalidArgument for anything else.
StatusOr<Report> ParseJsonReport(std::string_view bytes);

}  // namespace strata::bench
